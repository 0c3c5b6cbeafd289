// What happens to each key of the Compose specification. docs/reference/compose-keys.md is generated from it.

export type KeyRule = {
  readonly treatment: "honoured" | "ignored" | "refused"
  /** How it is honoured, why it is ignored, or what to do instead. */
  readonly note: string
  /** Values of a refused key that change nothing. */
  readonly except?: readonly string[]
}

type Row = readonly [keys: string, rule: KeyRule]

const honoured = (keys: string, note: string): Row => [keys, { treatment: "honoured", note }]
const ignored = (keys: string, note: string): Row => [keys, { treatment: "ignored", note }]
const refused = (keys: string, note: string, ...except: readonly string[]): Row => [
  keys,
  { treatment: "refused", note, ...(except.length > 0 && { except }) },
]

const asInCompose = "as in Compose"
const reachesHost = "remove it, because a container gets no access to the server"
const byName =
  "remove it, and reach the container by its service's name: each release has a network of its own"

/** Rows have keys that are separated by spaces. A rule covers the keys below it, unless they have rules of their own. */
export const serviceRows: readonly Row[] = [
  honoured(
    "image",
    "pulled with the build; if another service builds an image of this name, that build is used",
  ),
  honoured(
    "command entrypoint user working_dir hostname environment",
    "variables come from the region's configuration, then from the committed `.env`",
  ),
  honoured(
    "env_file env_file.path env_file.format env_file.required",
    "a file that is not committed stands for the region's configuration",
  ),
  honoured("extends", "the other file must be in the commit"),
  honoured("profiles", "a service with a profile needs no role, and runs only if it has one"),
  honoured(
    "depends_on depends_on.*.condition depends_on.*.required",
    "orders the start within an instance; services are ready before it starts",
  ),
  ignored("depends_on.*.restart", "the containers of an instance are replaced together"),
  honoured(
    "container_name links networks networks.*.aliases",
    "further names in the one network that all containers of an instance share",
  ),
  refused(
    "networks.*.ipv4_address networks.*.ipv6_address networks.*.link_local_ips networks.*.mac_address mac_address",
    byName,
  ),
  ignored(
    "networks.*.interface_name networks.*.driver_opts networks.*.priority networks.*.gw_priority",
    "an instance has one network",
  ),
  refused(
    "network_mode",
    "remove it: the containers of an instance share one network, and reach each other by name",
    "bridge",
    "default",
  ),
  refused("external_links", "remove it, and put the other system's address into the configuration"),
  honoured("ports expose", "they only say where a container listens; only the router publishes ports"),
  honoured(
    "labels label_file deploy.labels",
    "Traefik's labels become routes; no label is put on the container",
  ),
  honoured(
    "healthcheck healthcheck.test healthcheck.disable healthcheck.interval healthcheck.timeout healthcheck.retries",
    asInCompose,
  ),
  ignored(
    "healthcheck.start_period healthcheck.start_interval",
    "a container has until the region's `deadline` to become healthy",
  ),
  honoured(
    "restart deploy.restart_policy deploy.restart_policy.condition",
    "a container is started again while its instance starts; later, the whole instance is replaced",
  ),
  ignored(
    "deploy.restart_policy.delay deploy.restart_policy.max_attempts deploy.restart_policy.window",
    "Immunity decides when to start a container again",
  ),
  honoured(
    "scale deploy deploy.replicas",
    "the number of a worker's copies; a region's `size` sets the number of instances",
  ),
  ignored(
    "deploy.mode deploy.endpoint_mode deploy.placement deploy.update_config deploy.rollback_config",
    "the regions of `immunity.yaml` say where and how a release is rolled out",
  ),
  honoured(
    "volumes volumes.type volumes.source volumes.target volumes.read_only volumes.bind volumes.volume volumes.volume.subpath volumes.tmpfs volumes.tmpfs.size volumes.tmpfs.mode tmpfs",
    "volumes and writable folders are the region's data, and committed files come from the release; paths of the server are refused",
  ),
  ignored(
    "volumes.consistency volumes.bind.propagation volumes.bind.create_host_path volumes.bind.recursive volumes.bind.selinux volumes.volume.labels",
    "Immunity creates and mounts the folder itself",
  ),
  ignored("volumes.volume.nocopy", "a new volume is always filled from the image"),
  refused("volumes.image", "copy the files in a Dockerfile with COPY --from"),
  refused("volumes_from", "list the named volumes under `volumes` of both services"),
  honoured(
    "secrets secrets.source secrets.target configs configs.source configs.target",
    "mounted as files, from the commit or the region's configuration",
  ),
  ignored(
    "secrets.uid secrets.gid secrets.mode configs.uid configs.gid configs.mode",
    "every user of the container can read the file",
  ),
  honoured(
    "mem_limit cpus pids_limit shm_size ulimits ulimits.*.soft ulimits.*.hard deploy.resources deploy.resources.limits deploy.resources.limits.cpus deploy.resources.limits.memory deploy.resources.limits.pids",
    asInCompose,
  ),
  honoured("deploy.resources.reservations", "see its keys"),
  ignored(
    "mem_reservation deploy.resources.reservations.cpus deploy.resources.reservations.memory",
    "nothing is reserved for a single container",
  ),
  ignored(
    "cpu_count cpu_percent cpu_shares cpu_quota cpu_period cpu_rt_period cpu_rt_runtime cpuset blkio_config mem_swappiness memswap_limit oom_kill_disable oom_score_adj storage_opt",
    "the server's resources are shared out only by `cpus`, `mem_limit` and `pids_limit`",
  ),
  honoured(
    "init read_only tty stdin_open stop_signal stop_grace_period cap_drop group_add dns dns_search",
    asInCompose,
  ),
  honoured("cap_add", "Docker's default capabilities, `IPC_LOCK` and `SYS_NICE`; others are refused"),
  honoured("security_opt", "`no-new-privileges`; others are refused"),
  honoured("sysctls", "those of the container's own network and IPC; others are refused"),
  honoured("extra_hosts", "An entry with `host-gateway` is left out, with a warning"),
  ignored("dns_opt domainname", "the container has the engine's settings for name resolution"),
  refused("privileged use_api_socket", reachesHost, "false"),
  refused(
    "pid uts userns_mode cgroup_parent devices device_cgroup_rules gpus credential_spec deploy.resources.reservations.devices deploy.resources.reservations.generic_resources",
    reachesHost,
  ),
  refused(
    "ipc cgroup",
    "remove it, because a container shares no namespace with the server or another container",
    "private",
    "shareable",
  ),
  refused("runtime isolation", "remove it, because the server chooses how containers run", "runc", "default"),
  refused(
    "pre_start post_start pre_stop",
    "move the command into the entrypoint, or to `prepare` in `immunity.yaml`",
  ),
  refused("provider models", "run it elsewhere, and put its address into the configuration"),
  ignored("platform build.platforms", "images are built and pulled for the server's platform"),
  ignored("pull_policy pull_refresh_after build.pull", "a release keeps the images with which it was built"),
  ignored("logging attach", "Immunity collects the output of every container"),
  ignored(
    "annotations build.labels build.tags build.provenance build.sbom",
    "Immunity names and labels images and containers itself",
  ),
  ignored("develop", "it applies only to `docker compose watch`"),
  honoured(
    "build build.context build.dockerfile build.dockerfile_inline build.target dockerfile",
    "the context must be in the commit",
  ),
  honoured(
    "build.args build.secrets build.secrets.source build.secrets.target",
    "values come from the configuration and `build.env`",
  ),
  ignored("build.secrets.uid build.secrets.gid build.secrets.mode", "the Dockerfile's `--mount` sets them"),
  honoured("build.network", "`none` and `default`; others are refused"),
  ignored(
    "build.cache_from build.cache_to build.no_cache build.no_cache_filter",
    "builds use the server's own cache",
  ),
  ignored("build.shm_size build.ulimits build.isolation", "builds have the engine's defaults"),
  refused("build.privileged build.entitlements build.extra_hosts", reachesHost, "false"),
  refused("build.ssh", "pass a token under `build.secrets` instead"),
  refused(
    "build.additional_contexts",
    "use one context that contains all files, and stages of one Dockerfile",
  ),
]

/** Volumes, secrets, configs and networks are checked only if a service that runs uses them. */
export const topLevelRows: readonly Row[] = [
  honoured("services", "each needs a role"),
  honoured("include", "the files must be in the commit"),
  honoured("name", "the value of `COMPOSE_PROJECT_NAME`, which is otherwise the application's name"),
  ignored("version", "Compose ignores it too"),
  honoured("volumes", "each is a data folder of the region"),
  ignored(
    "volumes.*.name volumes.*.external volumes.*.labels",
    "each region has a volume of its own, which starts empty",
  ),
  refused(
    "volumes.*.driver volumes.*.driver_opts",
    "remove it, because Immunity stores the volume, and mounts nothing of the server",
    "local",
  ),
  honoured(
    "secrets secrets.*.file secrets.*.environment secrets.*.external configs configs.*.file configs.*.environment configs.*.content configs.*.external",
    "what is not committed comes from the region's configuration",
  ),
  ignored(
    "secrets.*.name secrets.*.labels configs.*.name configs.*.labels",
    "nothing is stored in the engine",
  ),
  refused(
    "secrets.*.driver secrets.*.driver_opts secrets.*.template_driver configs.*.template_driver",
    "use `file` or `environment`",
  ),
  honoured("networks", "all containers of an instance share one network"),
  ignored(
    "networks.*.name networks.*.driver networks.*.driver_opts networks.*.ipam networks.*.external networks.*.enable_ipv4 networks.*.enable_ipv6 networks.*.attachable networks.*.labels",
    "Immunity creates one network for each instance",
  ),
  ignored(
    "networks.*.internal",
    "an instance has one network, from which every container can reach the internet",
  ),
  ignored("models", "a service that uses one is refused"),
]
