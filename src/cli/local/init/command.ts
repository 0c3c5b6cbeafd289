import { type Command, Option } from "commander"
import type { Options } from "./init.ts"

const ofNewFile =
  "from service dockerfile database data role release copies set memory app host start test build trial services".split(
    " ",
  )

export function addInitCommand(program: Command): void {
  program
    .command("init")
    .description("Create immunity.yaml for the project in this folder, try it, and offer to deploy it")
    .addOption(
      new Option(
        "--check",
        "try the existing immunity.yaml, and name the next thing that it lacks",
      ).conflicts(ofNewFile),
    )
    .option(
      "--from <file>",
      "the Compose file or Dockerfile to deploy (a.yml,b.yml merges two), or source for neither",
    )
    .option("--service <name>", "the service of the Compose file that receives the web traffic")
    .option("--dockerfile <file>", "the Dockerfile of a published image of yours, as FILE or SERVICE=FILE,…")
    .option("--role <roles>", "the roles of Compose services, such as bot=worker,adminer=none")
    .option("--release <migration>", 'with a Compose file: "SERVICE: COMMAND", SERVICE, start or none')
    .addOption(
      new Option("--copies <number>", "how many copies may run at the same time").choices(["1", "2"]),
    )
    .option("--set <NAME=VALUE...>", "values for production.env")
    .option(
      "--memory <size>",
      "with a Compose file: the memory that the server has free, such as 2GB (default: this machine's)",
    )
    .option("--api", "it has no front page, so / may return 404")
    .option("--login <user:password>", "lets the trial pass a proxy that asks for a password")
    .option("--json", "print the result as JSON, and ask nothing")
    .option("--database <engine>", "without a Compose file: postgresql, mysql, mongodb or sqlite")
    .option(
      "--data <folders>",
      "the undeclared folders that hold users' files, as PATH or SERVICE:PATH with commas between them, or none",
    )
    .option("--app <name>", "the application's name (default: the folder's name)")
    .option("--host <name>", "the domain of production, such as shop.example.com")
    .option("--start <command>", "the start command, which must listen on $PORT")
    .option("--test <command>", "the test command, which receives $IMMUNITY_URL")
    .option("--build <command>", "the build command")
    .option("--no-trial", "only read the project's files; do not build or run its code")
    .option("--no-services", "declare no database servers, because you provide them, as on Kubernetes or AWS")
    .option("--no-explore", "do not try to explore the application in a browser, and leave that off")
    .option(
      "--trial-network",
      "let the trial run connect to the network, including any database that the project names",
    )
    .action(async (options: Options) => (await import("./init.ts")).init(options))
}
