# Stands in for a test suite. It fails on two combinations until the file FIXED exists.
echo "platform linux -- Python $PYTHON, database $DB"
echo 'collected 214 items'
for name in accounts api billing search store; do
  printf 'tests/test_%s.py \e[32m..........................................\e[0m\n' "$name"
  sleep "0.$((3 + SKEIN_ITEM_INDEX % 3 * 3))"
done
# The run of the fix stays in progress.
if [[ -e FIXED && $PYTHON == 3.14 ]]; then sleep 1500; fi
if [[ $DB != postgres || $PYTHON < 3.13 || -e FIXED ]]; then
  printf '\e[32m214 passed in %ss\e[0m\n' "$SECONDS"
  exit
fi
printf '%b\n' \
  '_______ test_session_expires _______' \
  '    def test_session_expires(store, clock):' \
  '        session = store.create(ttl=60)' \
  '        clock.advance(seconds=61)' \
  '>       assert session.expires_at < clock.now()' \
  "\e[31mE       TypeError: can't compare offset-naive and offset-aware datetimes\e[0m" \
  'tests/test_sessions.py:48: TypeError' \
  '\e[31m1 failed, 213 passed\e[0m'
exit 1
