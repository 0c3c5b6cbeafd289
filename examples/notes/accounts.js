import { randomBytes, randomUUID, scryptSync, timingSafeEqual } from "node:crypto"
import { database } from "./database.js"

const hashOf = (password, salt) => scryptSync(password, salt, 32)

export function signUp(email, password) {
  const salt = randomBytes(16)
  database
    .prepare("INSERT OR IGNORE INTO users (email, salt, hash) VALUES (?, ?, ?)")
    .run(email, salt, hashOf(password, salt))
}

/** Returns the token of a new session, or undefined if the password is wrong. */
export function signIn(email, password) {
  const user = database.prepare("SELECT id, salt, hash FROM users WHERE email = ?").get(email)
  if (!user || !timingSafeEqual(user.hash, hashOf(password, user.salt))) return undefined
  const token = randomUUID()
  database.prepare("INSERT INTO sessions VALUES (?, ?)").run(token, user.id)
  return token
}

export const userOf = (token) =>
  database.prepare("SELECT user_id FROM sessions WHERE token = ?").get(token)?.user_id
