name: sales-report
on: { schedule: '0 6 * * *', overlap: allow }
params:
  day: { type: integer, default: 1, description: The day of the month to report on }
env: { DAY: '${{ params.day }}' }
modules:
  fetch-orders:
    run: sleep 1; [ "$DAY" != 9 ] || { echo 'Connection refused' >&2; exit 1; }
  fetch-rates: { run: sleep 0.5 }
  validate:
    needs: [fetch-orders, fetch-rates]
    run: '[ "$DAY" != 21 ] && [ "$DAY" != 22 ] || { echo "14 orders have no currency" >&2; exit 1; }'
  aggregate: { needs: validate, run: sleep $((2 + DAY / 10)) }
  weekly-summary:
    { needs: aggregate, if: "contains(fromJSON('[7, 14, 21, 28]'), params.day)", run: sleep 2 }
  publish: { needs: aggregate, run: sleep 0.5 }
