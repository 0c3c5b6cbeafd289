/** A service whose new instances are slow at first. */
export type Service = {
  readonly name: string
  /** The lines of immunity.yaml that say how to run it. */
  readonly run: string
  readonly files: Readonly<Record<string, string>>
  /** Requested in turn. */
  readonly paths: readonly string[]
  /** The files of a release that stays slow. */
  readonly slower: Readonly<Record<string, string>>
  /** A file that must exist on this machine. */
  readonly needs?: string
}

/** Takes 200ms at first, and `warmMs` after 200 requests. */
const compilingServer = (warmMs: number): string => `let served = 0
require("node:http").createServer((request, response) => {
  if (request.url === "/healthz") return response.end()
  const ms = ${warmMs} + ${200 - warmMs} * Math.max(0, 1 - served++ / 200)
  setTimeout(() => response.end("ok"), ms * (0.8 + 0.4 * Math.random()))
}).listen(process.env.PORT, "127.0.0.1")
`

const examples = "/usr/share/tomcat10-examples/examples"

const tomcatServer = `<Server port="-1"><Service name="Catalina">
  <Connector port="\${port}" address="127.0.0.1"/>
  <Engine name="Catalina" defaultHost="localhost"><Host name="localhost" workDir="\${java.io.tmpdir}/work" autoDeploy="false">
    <Context path="/examples" docBase="${examples}"><Resources allowLinking="true"/></Context>
  </Host></Engine>
</Service></Server>
`

const tomcatDefaults = `<web-app xmlns="https://jakarta.ee/xml/ns/jakartaee" version="6.0">
  <servlet><servlet-name>default</servlet-name><servlet-class>org.apache.catalina.servlets.DefaultServlet</servlet-class></servlet>
  <servlet><servlet-name>jsp</servlet-name><servlet-class>org.apache.jasper.servlet.JspServlet</servlet-class></servlet>
  <servlet-mapping><servlet-name>default</servlet-name><url-pattern>/</url-pattern></servlet-mapping>
  <servlet-mapping><servlet-name>jsp</servlet-name><url-pattern>*.jsp</url-pattern></servlet-mapping>
  <welcome-file-list><welcome-file>index.jsp</welcome-file></welcome-file-list>
</web-app>
`

const tomcatHome = "/usr/share/tomcat10"
const startTomcat =
  `java -Dport=$PORT -Dcatalina.home=${tomcatHome} -Dcatalina.base=. -Djava.io.tmpdir=$TMPDIR ` +
  `-cp ${tomcatHome}/bin/bootstrap.jar:${tomcatHome}/bin/tomcat-juli.jar org.apache.catalina.startup.Bootstrap`

export const services: readonly Service[] = [
  {
    name: "compiling",
    run: "start: node server.js",
    files: { "server.js": compilingServer(20) },
    paths: ["/"],
    slower: { "server.js": compilingServer(90) },
  },
  {
    // Tomcat compiles each page of its example application on the first request.
    name: "tomcat",
    run: `start: ${startTomcat}`,
    needs: examples,
    files: {
      "conf/server.xml": tomcatServer,
      "conf/web.xml": tomcatDefaults,
      "conf/catalina.properties": `common.loader="${tomcatHome}/lib/*.jar"\n`,
      "webapps/ROOT/index.jsp": "<p><%= new java.util.Date() %></p>\n",
      "webapps/ROOT/healthz": "ok\n",
    },
    paths: [
      "/",
      "/examples/jsp/jsp2/el/basic-arithmetic.jsp",
      "/examples/jsp/jsp2/el/functions.jsp?foo=cold",
      "/examples/jsp/jsp2/tagfiles/products.jsp",
      "/examples/jsp/tagplugin/foreach.jsp",
      "/examples/jsp/dates/date.jsp",
      "/examples/jsp/num/numguess.jsp",
      "/examples/servlets/servlet/RequestInfoExample",
    ],
    slower: { "webapps/ROOT/index.jsp": "<% Thread.sleep(400); %><p><%= new java.util.Date() %></p>\n" },
  },
]
