# Converts a film library on a NAS, however small the nodes' disks are.
#
#   skein --share nas=/mnt/nas          on each node that mounts the NAS
#   skein run examples/nas-library
#
# `films/NAME.mkv` becomes `converted/NAME.mp4`. A later run converts only new and changed films.
name: nas-library
params:
  options:
    default: -c:v libx264 -crf 22 -pix_fmt yuv420p -c:a aac
    description: Output options for ffmpeg
# By default, the cache forgets a film after seven days without a run.
retention: { cache-age: 365d }
modules:
  convert:
    foreach: share:nas/films/*.mkv
    requires: { tools: [ffmpeg] }
    # One damaged film does not cancel the others.
    fail-fast: false
    # A feature film can take hours, and the default is 30 minutes.
    timeout: 12h
    cache: strict
    env:
      FILM: ${{ item }}
      RESULT: ${{ item.stem }}.mp4
      OPTIONS: ${{ params.options }}
    run: ffmpeg -v error -i "$FILM" $OPTIONS "./$RESULT"
    outputs: { film: '*.mp4' }
    publish: share:nas/converted
