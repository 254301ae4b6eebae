#!/bin/sh
# A developer's day with two projects. Run it in an empty directory, with `minikafka` on the PATH,
# a $PYTHON that has confluent-kafka, and the ports 8080 and 9092 to 9094 free.
set -eux
here=$(dirname "$0")
top=$PWD
service=
mkdir shop blog

clean_up() {
    [ -z "$service" ] || kill "$service" || true
    (cd "$top/shop" && minikafka down)
    (cd "$top/blog" && minikafka down)
}
trap clean_up EXIT

start_shop() {
    minikafka up -d --data .kafka --topic orders:3 --topic bills --topic dead \
        --input orders=@orders.txt
}
records() { minikafka consume --from-beginning --exit-at-end "$@"; }
lag() { minikafka groups describe billing | awk '$1 == "billing" { print $5 }'; }
blog_state() (cd "$top/blog" && minikafka status && records dead --format json)

# The other project has a topic and a group with the same names.
cd "$top/blog"
minikafka up -d --port 0 --topic dead
echo draft | minikafka produce dead
minikafka groups reset billing --topic dead --to latest
blog_state > "$top/blog.before"

cd "$top/shop"
echo tea > menu
echo tea > orders.txt
start_shop
"$PYTHON" "$here/service.py" &
service=$!
minikafka wait for-group billing --timeout 120
curl --fail --silent --noproxy '*' -X POST http://127.0.0.1:8080/grace/cake
minikafka wait consumed billing --timeout 120
test "$(lag)" = 0
test "$(records dead)" = cake

# Correct the menu, and replay the dead letters.
echo cake >> menu
records dead --format json | minikafka produce orders --format json
minikafka wait for-records bills 2 --timeout 120
records bills --format json | grep -F '"grace", "value": "cake", "headers": [["source", "web"]]'
minikafka topics empty dead

# The group can be reset only after the service has stopped.
minikafka groups reset billing --to earliest 2>&1 | grep 'stop its consumers'
kill "$service"
wait "$service"
service=
minikafka groups reset billing --to earliest
test "$(lag)" = 3

minikafka down
start_shop
test "$(lag)" = 3
test "$(records bills | xargs)" = "tea cake"
records dead > dead.txt
test ! -s dead.txt

blog_state | diff "$top/blog.before" -
