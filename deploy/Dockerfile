# Zabra with the variables, directories, users and ports of the official ZooKeeper image, and those of the Confluent,
# Bitnami and wurstmeister images.
# In a checkout: docker build --pull -f deploy/Dockerfile -t zabra .

FROM node:24-slim AS build
WORKDIR /zabra
# Install the dependencies first, so that this layer stays cached when the source changes.
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run build

# Use the same Node version as the build stage, because the program is compiled for that version.
FROM node:24-slim AS zabra
ENV ZOO_CONF_DIR=/conf \
    ZOO_DATA_DIR=/data \
    ZOO_DATA_LOG_DIR=/datalog \
    ZOO_LOG_DIR=/logs \
    ZOOCFGDIR=/conf \
    ZABRA_IMAGE_VARIANT=default \
    PATH=$PATH:/zabra/bin
# Install the Kerberos library, and the tools that health checks and scripts for the original images use.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates curl gosu libgssapi-krb5-2 netcat-openbsd procps wget \
 && rm -rf /var/lib/apt/lists/*
# The official image's user has ID 1000, which the base image assigns to the user node. As in the Confluent and
# Bitnami images, any user in group 0 can write to the directories.
RUN userdel --remove node \
 && groupadd --gid 1000 zookeeper \
 && useradd --uid 1000 --gid zookeeper --no-create-home --home-dir / zookeeper \
 && install --directory --owner=zookeeper --group=0 --mode=775 /conf /data /datalog /logs \
    /var/lib/zookeeper /var/lib/zookeeper/data /var/lib/zookeeper/log /etc/kafka /etc/zookeeper/secrets \
    /opt/zookeeper-3.4.13/data \
 && install --directory --owner=1001 --group=0 --mode=775 /bitnami /bitnami/zookeeper /bitnami/zookeeper/data
# Docker copies this file into a new volume, which distinguishes it from a volume that Confluent's image has used.
RUN touch /var/lib/zookeeper/.zabra
# Link the official image's installation directory, for scripts that use absolute paths. Create only one link, because
# scripts expect /apache-zookeeper-*-bin to expand to a single path. The version is part of a documented path that
# health checks use, so it does not follow the version that the server reports.
ARG APACHE_VERSION=3.9.6
RUN mkdir -p /zabra/bin \
 && ln -s zabra.js /zabra/bin/zabra \
 && ln -s zabra "/apache-zookeeper-$APACHE_VERSION-bin"
# A login shell resets PATH.
RUN echo 'PATH=$PATH:/zabra/bin' >/etc/profile.d/zabra.sh
# Provide the other images' commands. These are copies, because a file that is mounted over a link replaces its target.
COPY deploy/image-commands.sh /zabra/
RUN for path in /etc/confluent/docker/run /usr/bin/cub /usr/bin/zookeeper-shell /usr/bin/zookeeper-server-start \
      /opt/bitnami/scripts/zookeeper/entrypoint.sh /opt/bitnami/scripts/zookeeper/run.sh \
      /opt/bitnami/scripts/zookeeper/healthcheck.sh /entrypoint.sh /run.sh /usr/bin/start-zk.sh; do \
      install -D /zabra/image-commands.sh "$path"; \
    done \
 && for dir in /opt/bitnami/zookeeper /opt/zookeeper-3.4.6 /opt/zookeeper-3.4.13 \
      /zookeeper-3.4.9 /zookeeper-3.4.10 /zookeeper-3.4.11 /zookeeper-3.4.12 /zookeeper-3.4.13 /zookeeper-3.4.14; do \
      mkdir -p "$dir/conf" && ln -s /zabra/bin "$dir/bin"; \
    done
COPY --chown=zookeeper:zookeeper deploy/logback.xml /conf/
COPY deploy/docker-entrypoint.sh /
COPY --from=build /zabra/dist/licences.txt /zabra/LICENSE /zabra/
COPY --from=build /zabra/dist/bin /zabra/bin
# The server calls the Kerberos library through koffi.
COPY --from=build /zabra/node_modules/koffi /zabra/node_modules/koffi
COPY --from=build /zabra/node_modules/@koromix /zabra/node_modules/@koromix

# Scripts call bin/zkServer.sh relative to the working directory.
WORKDIR /zabra
# The other images' directories are volumes only in the variants below, because a volume hides the data of a volume that
# is mounted above it.
VOLUME ["/data", "/datalog", "/logs"]
# The client, quorum, election and AdminServer ports.
EXPOSE 2181 2888 3888 8080
ENTRYPOINT ["/docker-entrypoint.sh"]
CMD ["zkServer.sh", "start-foreground"]

# Variants for --target. Compose reattaches an anonymous volume only if the new image declares the same path.
FROM zabra AS confluent
ENV ZABRA_IMAGE_VARIANT=confluent
# Health checks for Confluent's image use Bash syntax. The other images have dash, whose echo differs from Bash's.
RUN ln --symbolic --force bash /bin/sh
VOLUME ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log", "/etc/zookeeper/secrets"]

FROM zabra AS wurstmeister
ENV ZABRA_IMAGE_VARIANT=wurstmeister
VOLUME ["/opt/zookeeper-3.4.13/conf", "/opt/zookeeper-3.4.13/data"]

FROM zabra AS wurstmeister-3.4.6
ENV ZABRA_IMAGE_VARIANT=wurstmeister-3.4.6
VOLUME ["/opt/zookeeper-3.4.6/conf", "/opt/zookeeper-3.4.6/data"]

# The last stage is the default target.
FROM zabra
