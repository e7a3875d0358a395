# An image with the program `whitewater`, and with Python for the tutorial. See docs/guides/containers.md.
# BASE needs the glibc of BUILDER, or a later one.
ARG BUILDER=docker.io/library/rust:1.100-bookworm
ARG BASE=docker.io/library/debian:bookworm-slim

FROM $BUILDER AS build
COPY . /source
RUN cargo install --locked --path /source --root /installed && rm -r /source/target

FROM $BASE
RUN command -v python3 || { apt-get update && apt-get install -y --no-install-recommends python3 && rm -r /var/lib/apt/lists; }
COPY --from=build /installed/bin/whitewater /usr/local/bin/
WORKDIR /project
CMD ["bash"]
