# Control plane, agent, router and PostgreSQL. See docs/operate/compose.md.
# Each container can be replaced independently. Instances run as sibling containers on the same engine.
name: immunity

x-part: &part
  image: ${IMMUNITY_IMAGE:-localhost/immunity}
  restart: unless-stopped
  # Keeps the web UI on the host's loopback interface and lets regions listen on host addresses.
  network_mode: host
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]

x-data: &data ${IMMUNITY_DIR:-/var/lib/immunity}:${IMMUNITY_DIR:-/var/lib/immunity}

services:
  control-plane:
    <<: *part
    command: [serve, --no-supervise, --dir, "${IMMUNITY_DIR:-/var/lib/immunity}", --port, "${IMMUNITY_PORT:-7300}"]
    environment:
      IMMUNITY_DIR: ${IMMUNITY_DIR:-/var/lib/immunity}
      IMMUNITY_SERVER: http://127.0.0.1:${IMMUNITY_PORT:-7300}
      IMMUNITY_DB: postgres://immunity@localhost/immunity?host=/var/run/postgresql
      PGPASSWORD: ${IMMUNITY_DB_PASSWORD:?put a password of your own into .env}
    # Takes ownership of the socket folder on first start.
    depends_on: [postgres]
    volumes: [*data, "database-socket:/var/run/postgresql"]

  agent:
    <<: *part
    command:
      - agent
      - --no-supervise
      - --dir=${IMMUNITY_DIR:-/var/lib/immunity}/agent
      - --router-dir=${IMMUNITY_DIR:-/var/lib/immunity}/router
      - --compute=docker
      - --engine=/run/engine.sock
    # The group that may use the engine's socket.
    group_add: ["${ENGINE_GROUP:?put into .env what this prints: stat -c %g /var/run/docker.sock}"]
    volumes: [*data, "${ENGINE_SOCKET:-/var/run/docker.sock}:/run/engine.sock"]
    healthcheck:
      test: [CMD, node, -e, "require('net').connect('${IMMUNITY_DIR:-/var/lib/immunity}/agent/agent.sock',process.exit)"]

  router:
    <<: *part
    command: [router, --dir, "${IMMUNITY_DIR:-/var/lib/immunity}/router"]
    # Lets in-flight requests finish.
    stop_grace_period: 30s
    volumes: [*data]
    healthcheck:
      test: [CMD, node, -e, "require('net').connect('${IMMUNITY_DIR:-/var/lib/immunity}/router/control.sock',process.exit)"]

  postgres:
    image: ${POSTGRES_IMAGE:-localhost/immunity-postgres}
    user: postgres
    restart: unless-stopped
    # Reachable only through its Unix socket.
    network_mode: none
    command: [postgres, -c, listen_addresses=]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    tmpfs: [/tmp]
    shm_size: 128m
    environment:
      POSTGRES_USER: immunity
      POSTGRES_PASSWORD: ${IMMUNITY_DB_PASSWORD:?put a password of your own into .env}
      POSTGRES_INITDB_ARGS: --auth=scram-sha-256
    volumes: ["database:/var/lib/postgresql/data", "database-socket:/var/run/postgresql"]
    healthcheck:
      test: [CMD, pg_isready, --username, immunity]

volumes:
  database:
  database-socket:
