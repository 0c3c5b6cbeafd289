import { database } from "./database.js"

const titles = [
  "Export is slow",
  "Update the onboarding guide",
  "Renew the certificate",
  "Add a dark theme",
  "Invoices show the wrong date",
]

export function addTicket(title) {
  const id = 101 + database.tickets.size
  database.tickets.set(id, {
    id,
    title,
    status: "open",
    assignee: `user${id % 7}`,
    comments: [],
    watchers: 1,
  })
  return id
}

export const latestTickets = (count, skipped = 0) =>
  Array.from({ length: count }, (_, index) =>
    database.tickets.get(100 + database.tickets.size - skipped - index),
  )

/** Comments still mention this ticket. */
export const deletedId = 57

while (database.tickets.size < 80) addTicket(titles[database.tickets.size % titles.length])
