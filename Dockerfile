# The base provides Node 24, git and a shell. `npm run image` assembles one from this machine's programs instead.
ARG BASE=docker.io/library/node:24
FROM ${BASE} AS package
COPY . /checkout/
WORKDIR /checkout
RUN node scripts/image/copy-package.ts /package

FROM ${BASE}
COPY --from=package /package /opt/immunity
RUN echo 'immunity:x:10001:10001::/var/lib/immunity:/bin/sh' >> /etc/passwd \
 && echo 'immunity:x:10001:' >> /etc/group \
 && ln -s /opt/immunity/bin/immunity /usr/bin/immunity \
 && install -d -m 700 -o 10001 -g 10001 /var/lib/immunity
ENV IMMUNITY_DIR=/var/lib/immunity IMMUNITY_SERVER=http://127.0.0.1:7300 HOME=/var/lib/immunity
USER 10001:10001
WORKDIR /var/lib/immunity
HEALTHCHECK --interval=10s --timeout=5s \
  CMD ["node", "-e", "fetch(process.env.IMMUNITY_SERVER + '/healthz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["immunity"]
CMD ["serve"]
