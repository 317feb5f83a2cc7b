name: nightly-backup
on: { schedule: { cron: '0 2 * * *', timezone: Europe/Berlin } }
modules:
  dump: { run: sleep 3 }
  upload: { needs: dump, secrets: S3_ACCESS_KEY, run: sleep 2 }
