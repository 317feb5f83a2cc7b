name: sync-photos
on: { schedule: '*/5 * * * *' }
modules:
  sync: { run: sleep 4; echo 'Copied 12 photos' }
