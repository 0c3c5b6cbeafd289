/** Why a kind of server rejects `build.dockerfile` or `compose`, and what to write instead. */
export const dockerfileUnsupported = (compute: "kubernetes" | "aws" | "script", isCompose = false): string =>
  isCompose
    ? `compose is not supported with --compute ${compute}; deploy to a server with Docker and --compute process or docker`
    : `build.dockerfile is not supported with --compute ${compute}; ${
        compute === "kubernetes"
          ? "remove it and set start. The image is still built from the Dockerfile, but its pods run as an unprivileged user and must listen on PORT"
          : "remove it and set start, or deploy to a server with --compute process or docker"
      }`
