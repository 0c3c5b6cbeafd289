import type { Command } from "commander"
import { inClusterHelp } from "./command-options.ts"

const engineHelp =
  "the Docker or Podman socket, or none (default: found automatically; /var/run/docker.sock with --compute)"
export const registryHelp =
  "the repository that images are pushed to and pulled from: registry.example.com:5000/team/images"
export const kubeconfigHelp =
  "the kubeconfig for --compute kubernetes (default: the pod's service account, or ~/.kube/config)"
export const namespaceHelp = "the namespace for pods (default: from the kubeconfig)"
const gatewayHelp = "the Gateway for `router: gateway`, such as traefik/web"
const gatewayMetricsHelp = "the URL of Traefik's metrics, or of Prometheus for `gateway.preset`"
const podFieldsHelp =
  "allow run.pod in immunity.yaml; commits can then use every Secret and service account of the namespace"

/** The options that say how instances run on a server. */
export function withComputeOptions(command: Command): Command {
  command
    .option(
      "--compute <kind>",
      "how instances run: process, docker, kubernetes, aws, or script with --driver",
      "process",
    )
    .option("--engine <socket>", engineHelp)
    .option("--driver <file>", "the executable that runs instances, for --compute script")
    .option("--registry <repository>", registryHelp)
    .option("--registry-login <file>", "a file with user:password, readable only by its owner")
    .option("--kubeconfig <file>", kubeconfigHelp)
    .option("--namespace <name>", namespaceHelp)
    .option("--pod-fields", podFieldsHelp)
    .option("--aws-regions <list>", "the AWS Regions for --compute aws, such as eu-west-1,us-east-1")
    .option(
      "--aws-owner <name>",
      "the tag that marks this installation's AWS resources (default: a random key)",
    )
    .option("--aws-poll <seconds>", "the interval between reads of the AWS APIs (default: 5)")
    .option("--in-cluster <folder>", inClusterHelp)
  return withLimitOptions(command)
}

export const withLimitOptions = (command: Command): Command =>
  command
    .option(
      "--max-instances, --most-instances <count>",
      "the maximum number of instances on this server, across all applications",
    )
    .option(
      "--job-slots <count>",
      "how many builds and tests run at once on this server; a test or hotfix may use one more (2)",
    )
    .option(
      "--job-priority <priority>",
      "low: builds and tests yield CPU and memory to instances; normal: they compete with them (low)",
    )

export const withGatewayOptions = (command: Command): Command =>
  command.option("--gateway <name>", gatewayHelp).option("--gateway-metrics <address>", gatewayMetricsHelp)
