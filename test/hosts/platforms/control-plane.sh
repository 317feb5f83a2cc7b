#!/usr/bin/env bash
# Runs etcd, Kubernetes' API server and its controllers until standard input is closed.
#
# control-plane.ts starts this in an empty directory and in new network and PID namespaces. It writes
# the file $KUBECONFIG, and prints a line when the control plane is ready.
set -euo pipefail
START_SECONDS_MAX=120

wait_for() {
  until "$@" > wait.log 2>&1; do
    if ((SECONDS > START_SECONDS_MAX)); then tail ./*.log >&2 && exit 1; fi
    sleep 0.5
  done
}

ip link set lo up
# The API server refuses to advertise a loopback address.
ip address add 10.8.0.1/32 dev lo
openssl genrsa -out accounts.key 2048
token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" > tokens.csv
cat > "$KUBECONFIG" << END
apiVersion: v1
kind: Config
clusters: [{ name: test, cluster: { server: 'https://10.8.0.1:6443', certificate-authority: apiserver.crt } }]
users: [{ name: admin, user: { token: '$token' } }]
contexts: [{ name: test, context: { cluster: test, user: admin } }]
current-context: test
END

etcd --data-dir etcd --unsafe-no-fsync > etcd.log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir . --advertise-address 10.8.0.1 \
  --token-auth-file tokens.csv --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer https://localhost \
  --service-account-key-file accounts.key --service-account-signing-key-file accounts.key > api-server.log 2>&1 &
wait_for kubectl get --raw /readyz
kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
  --controllers deployment,replicaset,statefulset,disruption,serviceaccount,garbagecollector > controllers.log 2>&1 &
wait_for kubectl get serviceaccount default

echo ready
cat > /dev/null
