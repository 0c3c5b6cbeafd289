// A small application with menus and no accounts, for tests of the explorer. VARIANT names faults or harmless changes.
import { createServer } from "node:http"
import { text } from "node:stream/consumers"

const variants = (process.env.VARIANT ?? "").split(",")
const only = (variant, html) => (variants.includes(variant) ? html : "")
const escaped = (value) => value.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
const posts = []
const list = () => `<ul>${posts.map((title) => `<li>${escaped(title)}</li>`).join("")}</ul>`

const styles = {
  "hidden-save": "#save { display: none }",
  "covered-on-phone": `@media (max-width: 600px) {
    form { position: relative } form::after { content: ""; position: absolute; inset: auto 0 0; height: 30px } }`,
  "clipped-menu": "#more { overflow: hidden }",
  "dead-panel": "#tips.open { display: none }",
  "dead-phone-menu": "@media (max-width: 600px) { nav.open { display: none } }",
  "dead-hover-menu": "#team:hover a { display: none }",
  "no-scrolling": "html { overflow: hidden }",
  overlap: "#motto { margin-top: -50px }",
  "cut-off": "#rule { width: 60px; overflow: hidden; white-space: nowrap }",
  sideways: "li { white-space: nowrap }",
  border: "#seal { border-color: green }",
  "hover-actions": "#actions a { visibility: hidden } #actions:hover a { visibility: visible }",
}

const style = `<style>
  li { overflow-wrap: anywhere } label { display: block } #more { position: relative }
  #menu { position: absolute; top: 100%; background: white } #seal { width: 50px; height: 50px; border: 4px solid red }
  #tips, #burger, #team a { display: none } #tips.open, #team:hover a { display: block }
  @media (max-width: 600px) { nav { display: none } #burger, nav.open { display: block } }
  ${variants.map((variant) => styles[variant] ?? "").join("\n")}</style>`

const welcome = `<dialog id="welcome">Welcome! <button onclick="welcome.close(); localStorage.seen = 1">Got it</button></dialog>
  <script>if (!localStorage.seen) welcome.showModal()</script>`
const toast = `<p id="toast" style="position: fixed; inset: 0; margin: 0; background: white">Hello</p>
  <script>setTimeout(() => toast.remove(), 4_000)</script>`
const slide = `<script>{ rule.style.marginTop = "60px"; const end = Date.now() + 800
  const id = setInterval(() => { if (Date.now() > end) { rule.removeAttribute("style"); clearInterval(id) } }, 13) }</script>`
const chapters = [..."abcdefghijklmnop"].map((letter) => `<a href="/chapter-${letter}">Chapter ${letter}</a>`)

const pages = {
  "/": () => `<h1>Board</h1><p id="motto">Say something</p>
    <button id="burger" onclick="sections.classList.toggle('open')">Navigation</button>
    <nav id="sections"><a href="/new">New post</a> <a href="/rules">Rules</a></nav>
    <div id="team">Team <a href="/people">People</a></div>
    <div id="more"><button aria-haspopup="true" onclick="menu.hidden = !menu.hidden">More</button>
      <div id="menu" hidden><a href="/archive">Archive</a></div></div>
    ${list()}${only("chapters", chapters.join(" "))}`,
  "/new": () => `<h1>New post</h1><form method="post"><label>Title <input name="title"></label>
    <label>Text <textarea name="text"></textarea></label><label>Protect with <input type="password" name="secret"></label>
    <button id="save" onclick="return event.isTrusted" ${only("disabled-save", "disabled")}>Save</button></form>${only("toast", toast)}`,
  "/rules": () => `<h1>Rules</h1><p id="rule">Be kind to each other</p>${only("slide", slide)}
    ${only("folded", "<details><summary>Help</summary>")}
    <button onclick="tips.classList.toggle('open')">Tips</button><p id="tips">Be brief.</p>${only("folded", "</details>")}`,
  "/people": () =>
    `<h1>People</h1><p id="actions" style="margin-top: 1500px">Ana <a href="/contact">Contact</a></p>`,
  "/archive": () => `<h1>Archive</h1><div id="seal"></div><script>fetch("/ping")</script>`,
  "/chapter-p": () => `<h1>${only("new-ending", "A new ending") || "The end"}</h1>`,
}

if (variants.includes("empty-state"))
  pages["/"] = () => `<h1>Board</h1><dialog id="editor">${pages["/new"]()}</dialog>
    <button onclick="editor.showModal()">${posts.length > 0 ? "New post" : "Add your first post"}</button>${list()}`

createServer(async (request, response) => {
  const path = request.url.split("?")[0]
  if (request.method === "POST") {
    posts.push(new URLSearchParams(await text(request)).get("title"))
    return response.writeHead(303, { location: "/" }).end()
  }
  if (path === "/ping")
    return response.writeHead(200, { "cache-control": only("no-store", "no-store") }).end("pong")
  if (path === "/feed")
    return response
      .writeHead(only("broken-feed", 500) || 200, { "content-type": "application/atom+xml" })
      .end("<feed/>")
  response.writeHead(200, { "content-type": "text/html; charset=utf-8" })
  response.end(`<!doctype html><title>Board</title><link rel="alternate" type="application/atom+xml" href="/feed">
    ${style}${pages[path]?.() ?? "<h1>Page</h1>"}${only("welcome", welcome)}`)
}).listen(Number(process.env.PORT), process.env.HOST ?? "127.0.0.1")
