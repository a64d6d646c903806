# The image with Traefik, to which its chart passes only arguments.
ENV PATH=/usr/bin
USER 65532:65532
ENTRYPOINT ["/usr/bin/traefik"]
