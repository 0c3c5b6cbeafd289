import { randomBytes } from "node:crypto"
import type { Project } from "../project.ts"
import { type Application, notesVisitor } from "./application.ts"

const skipped =
  "bundle git javascript webpack-install spring listen bootsnap test system-test jbuilder".split(" ")

export async function generateRails(project: Project): Promise<Record<string, string>> {
  await project.run("rails", "new", ".", ...skipped.map((part) => `--skip-${part}`))
  // Only gems that Debian's Rails brings along can be installed.
  project.replace("Gemfile", /^\s*gem '(sass-rails|byebug|web-console|tzinfo-data)'.*$/gm, "")
  project.replace("Gemfile", /^ruby .*$/m, "")
  await project.run("bundle", "install", "--local")
  await project.run("bundle", "exec", "rails", "generate", "model", "Note", "text:string")
  project.write({
    ".gitignore": "/db/*.sqlite3\n/log/*\n/tmp/*\n/config/master.key\n",
    "config/routes.rb": `Rails.application.routes.draw do
  root "notes#home"
  get "about", to: "notes#about"
  get "login", to: "notes#login"
  post "login", to: "notes#sign_in"
  resources :notes, only: %i[index create]
end
`,
    "app/controllers/notes_controller.rb": `class NotesController < ApplicationController
  def home = render(html: "Notes", layout: true)
  def about = render(html: "version-1 has #{Note.count} notes", layout: true)
  def login; end
  def index = (redirect_to "/login" unless session[:user])

  def sign_in
    session[:user] = params[:user]
    redirect_to "/notes"
  end

  def create
    Note.create!(text: params[:note]) if session[:user]
    redirect_to "/notes"
  end
end
`,
    "app/views/notes/login.html.erb": '<%= form_tag("/login") do %><%= text_field_tag :user %><% end %>\n',
    "app/views/notes/index.html.erb":
      'Signed in as <%= session[:user] %><%= form_tag("/notes") do %><%= text_field_tag :note %><% end %><%= Note.pluck(:text).join(" ") %>\n',
  })
  return { SECRET_KEY_BASE: randomBytes(32).toString("hex") }
}

export const rails: Application = {
  name: "rails-notes",
  needs: ["/usr/bin/rails", "/usr/bin/puma"],
  generate: ({ project }) => generateRails(project),
  ...notesVisitor(),
  paths: ["/about", "/login", "/"],
  versionFile: "app/controllers/notes_controller.rb",
  addBug: (project) => project.replace("app/controllers/notes_controller.rb", "Note.count", "Note.total"),
  addCrash: (project) =>
    project.append(
      "config/puma.rb",
      '\nThread.new { sleep 120; raise "no cache" }.abort_on_exception = true\n',
    ),
}
