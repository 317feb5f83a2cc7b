# Packs a web site in one container, and tests it against a web server in another.
#
#   skein run examples/container --logs --out results
#   skein run examples/container -p image=alpine:3    any image with sh, tar and wget
name: container
source: [site]
params:
  image: { default: 'busybox:1.37', description: The image for the steps }
  server: { default: 'busybox:1.37', description: An image with BusyBox's httpd }
modules:
  pack:
    # The steps run as root, as they must to install packages. The node can still collect their files.
    container: { image: '${{ params.image }}', options: --user root }
    steps:
      - name: Install a tool
        run: |
          mkdir -p /opt/tools
          printf '#!/bin/sh\ntar -cf site.tar "$@"\n' > /opt/tools/pack
          chmod +x /opt/tools/pack
          echo /opt/tools >> "$SKEIN_PATH"
      - name: Use it in the same container
        run: pack site
    outputs:
      archive: site.tar

  test:
    needs: [pack]
    source: false
    inputs:
      ARCHIVE: ${{ needs.pack.outputs.archive }}
    container: ${{ params.image }}
    services:
      web:
        container: ${{ params.server }}
        run: tar -xf "$ARCHIVE" && httpd -f -p 8080 -h site
        container-port: 8080
        port: WEB_PORT
    run: |
      wget -q -O page.html "http://127.0.0.1:$WEB_PORT/"
      grep Hello page.html
    outputs:
      page: page.html
