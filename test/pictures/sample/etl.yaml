name: hourly-etl
on: { schedule: '0 * * * *' }
modules:
  extract: { run: sleep 2; echo 'Read 18204 rows' }
  transform:
    needs: extract
    retry: { attempts: 3, backoff: 1s }
    run: sleep 1; [ "$SKEIN_ATTEMPT" -gt 1 ] || { echo 'Connection reset' >&2; exit 1; }
  load: { needs: transform, run: sleep 2 }
