// The script of every page. `ui` stands for the DOM. A tab keeps polling after its session has ended.
const poll = () => ui.every("notifications", 30, () => fetch("/api/notifications"))

ui.onLoad("other", poll)
ui.onLoad("ticket", ({ id }) => {
  poll()
  return fetch(`/api/tickets/${id}/activity`)
})
ui.onClick("watch", ({ id, csrf }) =>
  fetch(`/api/tickets/${id}/watch`, {
    method: "POST",
    headers: { "content-type": "application/json", "x-csrf-token": csrf },
    body: '{"watching":true}',
  }),
)
