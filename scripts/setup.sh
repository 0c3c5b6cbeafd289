#!/bin/sh
# Makes a fresh checkout ready: dependencies, Node 24 where the machine has an older one, then the build.
# Cheap to repeat: each part is skipped when nothing that it depends on has changed.
#   scripts/setup.sh          what running needs
#   scripts/setup.sh routers  also the routers that ours is compared with, and libfaketime
#   scripts/setup.sh containers  also a container engine (Podman with what it runs on)
#   scripts/setup.sh faults   also what the campaign of faults needs (PostgreSQL, HAProxy, Prometheus, libfaketime, a C
#                             compiler, network tools)
#   scripts/setup.sh tests    also what the suite extended needs (Chromium, Prometheus, PostgreSQL, HAProxy, Helm,
#                             PgBouncer, nginx, Apache, Podman, a registry, a certificate authority, Git LFS, Gitea,
#                             Redis, MariaDB, MongoDB, Docker, Docker Compose, PHP, restic, MinIO, OpenSSH)
#   scripts/setup.sh kubernetes  also a container engine, a registry, a gateway, and the programs of a cluster
#   scripts/setup.sh analyze  also Prometheus 2 and 3, VictoriaMetrics, Traefik and OpenTelemetry's SDKs, for the suite analyze
#   scripts/setup.sh apps     also the frameworks, applications and databases of the suite apps, Chromium and Podman
#   scripts/setup.sh migrations  also Django, Rails, Knex, TypeORM and PostgreSQL, for the suite migrations
#   scripts/setup.sh restores  also several versions of PostgreSQL, PostGIS, pgvector and PgBouncer, for the suite restores
#   scripts/setup.sh aws      also moto, an emulator of AWS, and systemd, for the suite aws
#   scripts/setup.sh browsers  also Chromium and nginx, for the suite frontends
#   scripts/setup.sh jvm      also Java and Tomcat, for the suite cold-start
#   scripts/setup.sh incidents  also PostgreSQL and Redis, for the benchmarks
#   scripts/setup.sh image    also Podman, PostgreSQL and Docker Compose, for the suite image
#   scripts/setup.sh release  also Podman, PostgreSQL and Helm, for the images and the chart of a release
#   scripts/setup.sh debian   also an empty Debian and the programs that boot it, for the suite first-server
#   scripts/setup.sh docker   also Docker, to run the tests with containers on it (IMMUNITY_OWN_ENGINE=docker)
set -eu
cd "$(dirname "$0")/.."

stamp=node_modules/.immunity-lock
if ! cmp -s package-lock.json "$stamp"; then
  echo "setup: installing dependencies" >&2
  npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2
  cp package-lock.json "$stamp"
fi
PATH=$PWD/node_modules/.bin:$PATH
if ! [ node_modules/.bin/node -ef .node/bin/node ]; then
  node=$(bin/find-node.sh)
  [ "$node" != "$PWD/.node/bin/node" ] || ln -sf "$node" node_modules/.bin/node
fi

newer=$(find src web deploy/monitoring scripts/bundle.ts scripts/libraries.ts tsconfig*.json web/live/tsconfig.json package-lock.json -newer dist/.built -type f 2>/dev/null | head -n 1 || true)
if [ ! -f dist/.built ] || [ -n "$newer" ]; then
  npm run --silent build >&2
fi
scripts/record-commit.sh

what=${1:-}
case $what in tests | analyze | apps | migrations | restores | aws | browsers | jvm | routers | containers | faults | docker | kubernetes | incidents | image | release | debian) ;; *) exit 0 ;; esac
missing=
if [ "$what" = tests ] || [ "$what" = routers ] || [ "$what" = faults ]; then
  [ -x /usr/sbin/haproxy ] || command -v haproxy >/dev/null 2>&1 || missing="$missing haproxy"
fi
if [ "$what" = tests ] || [ "$what" = routers ] || [ "$what" = browsers ]; then
  [ -x /usr/sbin/nginx ] || command -v nginx >/dev/null 2>&1 || missing="$missing nginx-light"
fi
if [ "$what" = routers ] || [ "$what" = faults ]; then
  ls /usr/lib/*/faketime/libfaketimeMT.so.1 >/dev/null 2>&1 || missing="$missing libfaketime"
fi
if [ "$what" = containers ] || [ "$what" = image ] || [ "$what" = release ] || [ "$what" = apps ] || [ "$what" = tests ] || [ "$what" = kubernetes ]; then
  command -v podman >/dev/null 2>&1 || missing="$missing podman"
  # Without systemd on mixed cgroups only runc works; podman only recommends what gives containers a network.
  command -v runc >/dev/null 2>&1 || missing="$missing runc"
  [ -x /usr/lib/podman/netavark ] || missing="$missing netavark aardvark-dns"
  [ -x /usr/sbin/iptables ] || command -v iptables >/dev/null 2>&1 || missing="$missing iptables"
fi
if [ "$what" = tests ] || [ "$what" = faults ] || [ "$what" = analyze ] || [ "$what" = kubernetes ]; then
  command -v prometheus >/dev/null 2>&1 || missing="$missing prometheus"
fi
if [ "$what" = tests ] || [ "$what" = faults ] || [ "$what" = apps ] || [ "$what" = kubernetes ]; then
  [ -d /usr/lib/postgresql ] || missing="$missing postgresql"
fi
if [ "$what" = incidents ] || [ "$what" = image ] || [ "$what" = release ] || [ "$what" = migrations ]; then
  [ -d /usr/lib/postgresql ] || missing="$missing postgresql"
fi
if [ "$what" = tests ] || [ "$what" = incidents ]; then
  command -v redis-server >/dev/null 2>&1 || missing="$missing redis-server"
  command -v memcached >/dev/null 2>&1 || missing="$missing memcached"
  command -v ss >/dev/null 2>&1 || missing="$missing iproute2"
fi
if [ "$what" = restores ]; then
  [ -d /usr/lib/postgresql ] || missing="$missing postgresql"
  [ -x /usr/sbin/pgbouncer ] || missing="$missing pgbouncer"
fi
if [ "$what" = migrations ]; then
  [ -x /usr/bin/python3 ] || missing="$missing python3"
  [ -x /usr/bin/rails ] && [ -x /usr/bin/puma ] || missing="$missing ruby-rails puma"
  for gem in sqlite3 pg; do
    /usr/bin/ruby -r$gem -e '' 2>/dev/null || missing="$missing ruby-$gem"
  done
fi
if [ "$what" = apps ]; then
  /usr/bin/python3 -c "import pip" 2>/dev/null || missing="$missing python3-pip"
  [ -x /usr/bin/rails ] && [ -x /usr/bin/puma ] || missing="$missing ruby-rails bundler ruby-sqlite3 puma"
  [ -d /usr/share/wordpress ] || missing="$missing wordpress wordpress-theme-twentytwentythree php-cli php-mysql"
  [ -x /usr/sbin/mariadbd ] || missing="$missing mariadb-server"
  [ -x /usr/bin/tomcat10-instance-create ] || missing="$missing tomcat10-user"
fi
if [ "$what" = tests ] || [ "$what" = apps ] || [ "$what" = browsers ]; then
  command -v chromium >/dev/null 2>&1 || missing="$missing chromium"
  command -v chromium-headless-shell >/dev/null 2>&1 || missing="$missing chromium-headless-shell"
fi
if [ "$what" = jvm ] || [ "$what" = apps ]; then
  command -v java >/dev/null 2>&1 || missing="$missing default-jre-headless"
  [ -d /usr/share/tomcat10-examples ] || missing="$missing tomcat10-examples"
fi
if [ "$what" = tests ]; then
  [ -x /usr/sbin/mariadbd ] || missing="$missing mariadb-server"
  [ -x /usr/sbin/apache2 ] || missing="$missing apache2-bin"
  command -v php >/dev/null 2>&1 || missing="$missing php-cli"
  command -v restic >/dev/null 2>&1 || missing="$missing restic"
  command -v xz >/dev/null 2>&1 || missing="$missing xz-utils"
  command -v bzip2 >/dev/null 2>&1 || missing="$missing bzip2"
  command -v cc >/dev/null 2>&1 || missing="$missing gcc libc6-dev"
  [ -d /usr/share/i18n/locales ] || missing="$missing locales"
  [ -x /usr/sbin/sshd ] || missing="$missing openssh-server"
  command -v pebble >/dev/null 2>&1 || missing="$missing pebble"
  command -v openssl >/dev/null 2>&1 || missing="$missing openssl"
  command -v ip >/dev/null 2>&1 || missing="$missing iproute2"
  command -v git-lfs >/dev/null 2>&1 || missing="$missing git-lfs"
  command -v pgbouncer >/dev/null 2>&1 || [ -x /usr/sbin/pgbouncer ] || missing="$missing pgbouncer"
fi
if [ "$what" = tests ] || [ "$what" = aws ]; then
  command -v systemd-analyze >/dev/null 2>&1 || missing="$missing systemd"
fi
if [ "$what" = tests ] || [ "$what" = kubernetes ]; then
  command -v docker-registry >/dev/null 2>&1 || missing="$missing docker-registry"
fi
if [ "$what" = kubernetes ]; then
  command -v containerd >/dev/null 2>&1 || missing="$missing containerd"
  [ -x /usr/lib/cni/bridge ] || missing="$missing containernetworking-plugins"
  command -v ip >/dev/null 2>&1 || missing="$missing iproute2"
  command -v openssl >/dev/null 2>&1 || missing="$missing openssl"
fi
if [ "$what" = docker ] || [ "$what" = tests ]; then
  [ -x /usr/sbin/dockerd ] || command -v dockerd >/dev/null 2>&1 || missing="$missing docker.io"
  command -v ip >/dev/null 2>&1 || missing="$missing iproute2"
fi
if [ "$what" = faults ]; then
  command -v cc >/dev/null 2>&1 || missing="$missing gcc libc6-dev"
  command -v ip >/dev/null 2>&1 || missing="$missing iproute2"
  command -v iptables >/dev/null 2>&1 || missing="$missing iptables"
fi
if [ "$what" = debian ]; then
  [ -x /usr/sbin/debootstrap ] || missing="$missing debootstrap"
  command -v systemd-nspawn >/dev/null 2>&1 || missing="$missing systemd-container"
  command -v slirp4netns >/dev/null 2>&1 || missing="$missing slirp4netns"
fi
if [ -n "$missing" ]; then
  if command -v apt-get >/dev/null 2>&1 && [ "$(id -u)" = 0 ]; then
    echo "setup: installing$missing" >&2
    apt-get update -qq >&2
    # RUNLEVEL: what is installed here is started by the tests that need it, and not before.
    RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing >/dev/null
  else
    echo "setup: NOT FOUND:$missing. The tests that need them will be counted as skipped." >&2
  fi
fi

# Programs from conda-forge, kept outside of the checkout; another folder with a bin/ can be named instead.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/immunity
fetch_program() { # folder, a program that must be in it, packages
  folder=$1 program=$2
  shift 2
  [ ! -x "$folder/bin/$program" ] || return 0
  if command -v micromamba >/dev/null 2>&1; then
    echo "setup: fetching $* into $folder" >&2
    micromamba create --yes --quiet --prefix "$folder" --channel conda-forge "$@" >/dev/null && return
  fi
  echo "setup: NOT FOUND: micromamba, or what it fetches: $*. Put $program into $folder/bin," >&2
  echo "  or the tests that need it will be counted as skipped." >&2
}
[ "$what" != tests ] && [ "$what" != apps ] || fetch_program "${IMMUNITY_GITEA:-$cache/gitea}" gitea gitea=1.25
[ "$what" != tests ] && [ "$what" != release ] || fetch_program "${IMMUNITY_HELM:-$cache/helm}" helm kubernetes-helm
[ "$what" != tests ] || fetch_program "${IMMUNITY_BACKUP_TOOLS:-$cache/backups}" minio minio-server restic
# These run as another user, who may be unable to enter the home folder.
[ "$what" != tests ] || command -v mongod >/dev/null 2>&1 || fetch_program "$PWD/node_modules/.cache/mongodb" mongod mongodb
# The last version that comes with a shell.
[ "$what" != tests ] || fetch_program "$PWD/node_modules/.cache/mongodb-5" mongodump mongodb=5 mongo-tools
if [ "$what" = restores ]; then
  fetch_program "$PWD/node_modules/.cache/postgresql-9" postgres postgresql=9.5
  fetch_program "$PWD/node_modules/.cache/postgresql-12" postgres postgresql=12.3 postgis
  fetch_program "$PWD/node_modules/.cache/postgresql-18" postgres postgresql=18 postgis pgvector
fi
[ "$what" != tests ] && [ "$what" != image ] ||
  fetch_program "${IMMUNITY_COMPOSE:-$cache/compose}" docker-compose docker-compose
[ "$what" != aws ] || fetch_program "${IMMUNITY_MOTO:-$cache/moto}" moto_server moto=5.1 flask flask-cors
[ "$what" != apps ] && [ "$what" != migrations ] ||
  fetch_program "${IMMUNITY_DJANGO:-$cache/django}" django-admin \
    python=3.12 django=5.2 gunicorn psycopg whitenoise dj-database-url
[ "$what" != migrations ] || [ -d "${IMMUNITY_KNEX:-$cache/knex}/node_modules/typeorm" ] ||
  npm install --prefix "${IMMUNITY_KNEX:-$cache/knex}" --ignore-scripts --no-audit --no-fund --loglevel=error \
    knex@3.3.0 typeorm@1.1.4 pg@8.23.1 better-sqlite3@13.2.0 >&2
# The packages with compiled code must match Debian's Python, which runs the application.
[ "$what" != apps ] ||
  fetch_program "${IMMUNITY_FASTAPI:-$cache/fastapi}" uvicorn \
    "python=$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_python_version())')" fastapi uvicorn python-multipart itsdangerous
[ "$what" != kubernetes ] && [ "$what" != analyze ] ||
  fetch_program "${IMMUNITY_TRAEFIK:-$cache/traefik}" traefik traefik=3.7
if [ "$what" = analyze ]; then
  fetch_program "${IMMUNITY_OTEL_PYTHON:-$cache/otel-python}" python \
    python=3.12 opentelemetry-sdk=1.40 opentelemetry-exporter-otlp-proto-http opentelemetry-exporter-prometheus
  [ -d "$cache/otel-node/node_modules/@opentelemetry/sdk-node" ] ||
    npm install --prefix "$cache/otel-node" --ignore-scripts --no-audit --no-fund --loglevel=error \
      @opentelemetry/sdk-node@0.302.0 @opentelemetry/instrumentation-http@0.302.0 >&2
  scripts/fetch-metrics-servers.sh "${IMMUNITY_PROMETHEUS:-$cache/prometheus}"
fi
[ "$what" != kubernetes ] ||
  fetch_program "${IMMUNITY_KUBERNETES:-$cache/kubernetes}" coredns \
    kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm etcd coredns
debian=${IMMUNITY_DEBIAN:-$cache/debian}
if [ "$what" = debian ] && [ ! -d "$debian" ] && [ -x /usr/sbin/debootstrap ] && [ "$(id -u)" = 0 ]; then
  echo "setup: installing an empty Debian into $debian" >&2
  /usr/sbin/debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,ca-certificates,iproute2,openssh-server,curl,procps \
    "${IMMUNITY_DEBIAN_RELEASE:-bookworm}" "$debian.$$" >/dev/null
  mv "$debian.$$" "$debian"
fi
