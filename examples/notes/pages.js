const escaped = (text) => String(text ?? "").replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`)

const page = (title, content) => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>${title}</title>
<h1>${title}</h1>
${content}
</html>
`

export const accountPage = (title, problem = "") =>
  page(
    title,
    `<p>${problem}</p>
<form method="post">
  <p><label>Email <input name="email" type="email" required></label></p>
  <p><label>Password <input name="password" type="password" required></label></p>
  <button>${title}</button>
</form>
<p><a href="/signin">Sign in</a> or <a href="/signup">sign up</a></p>`,
  )

const article = (note) => `<article><h2>${escaped(note.title)}</h2><p>${escaped(note.body)}</p></article>`

export const notesPage = (notes) =>
  page(
    "Your notes",
    `<form method="post">
  <p><label>Title <input name="title" required></label></p>
  <p><label>Text <textarea name="body"></textarea></label></p>
  <button>Save</button>
</form>
${notes.map(article).join("\n")}`,
  )
