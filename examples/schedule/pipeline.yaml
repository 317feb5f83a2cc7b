# Reports the free disk space every night. Register it with: skein trigger add examples/schedule
name: disk-report
on:
  schedule: [{ cron: '0 3 * * *', timezone: Europe/Berlin }]
params:
  path: { default: / }
modules:
  report:
    run: |
      echo "Report for ${{ trigger.time }}"
      df -h "${{ params.path }}"
