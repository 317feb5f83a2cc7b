# Stands in for a database. One combination never becomes ready.
echo "[System] $DB starting as process $$"
while [[ $PYTHON-$DB == 3.14-mysql && ! -e FIXED ]]; do
  printf '\e[31m[ERROR] [InnoDB] Unable to lock ./ibdata1 error: 11\e[0m\n'
  sleep 5
done
echo "[System] $DB is ready to accept connections"
touch ready
exec sleep 86400
