import { type Application, forms, notesVisitor } from "./application.ts"

const examples = "/usr/share/tomcat10-examples/examples"
const about = "webapps/ROOT/about.jsp"

/** Sessions are held in memory. The notes are in a folder that only the trial run can find. */
export const tomcat: Application = {
  name: "tomcat",
  needs: ["/usr/bin/tomcat10-instance-create", examples],
  async generate({ project }) {
    await project.run(
      "sh",
      "-c",
      `echo | tomcat10-instance-create new && mv new/* . && cp -RL ${examples} webapps`,
    )
    const notes =
      '<%@ page import="java.nio.file.*" %><% Path notes = Files.createDirectories(Path.of("notes")).resolve("all.txt");'
    project.write({
      "webapps/ROOT/index.jsp": `${notes} %>Notes\n`,
      [about]: '<%@ page session="false" %>version-1 on <%= application.getServerInfo().trim() %>\n',
      "webapps/ROOT/login.jsp": `<% if (request.getParameter("user") != null) {
  request.changeSessionId();
  session.setAttribute("user", request.getParameter("user"));
  response.sendRedirect("notes.jsp");
} %>${forms.signIn}\n`,
      "webapps/ROOT/notes.jsp": `${notes}
if (session.getAttribute("user") == null) { response.sendRedirect("login.jsp"); return; }
String note = request.getParameter("note");
Files.writeString(notes, note == null ? "" : note + "\\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
%>${forms.notes.replace("NAME", '<%= session.getAttribute("user") %>').replace("NOTES", "<%= Files.readString(notes) %>")}\n`,
    })
    return undefined
  },
  ...notesVisitor(".jsp"),
  paths: ["/about.jsp", "/login.jsp", "/examples/jsp/num/numguess.jsp"],
  versionFile: about,
  addBug: (project) => project.replace(about, "getServerInfo()", 'getInitParameter("server")'),
}
