# Servers of Vault, Nomad and Consul on the machines of machines.sh. Their timers are short, and they look for nothing
# beyond their own network. Autopilot leaves dead servers alone, so that a page can replace one.
export CHECKPOINT_DISABLE=1

# serve HOST COMMAND…: runs a server, with the configuration on stdin as server.hcl.
serve() {
  machines "$1"
  ssh "$1" "cat >server.hcl; flock --no-fork running ${*:2} >>node.log 2>&1 & echo \$! >pid"
}

# Types the key at Vault's prompt.
vault() { if [[ $* = 'operator unseal'* ]]; then command vault "$@" "$key"; else command vault "$@"; fi; }

# vault_server N: starts the server vN, which is then sealed.
vault_server() {
  serve "v$1" vault server -config server.hcl <<EOF
disable_mlock = true
api_addr = "http://10.0.0.$1:8200"
cluster_addr = "https://10.0.0.$1:8201"
listener "tcp" { address = "10.0.0.$1:8200", tls_disable = true }
storage "raft" {
  path = "var", node_id = "v$1", performance_multiplier = 2
  autopilot_reconcile_interval = "500ms", autopilot_update_interval = "500ms"
  retry_join { leader_api_addr = "http://10.0.0.1:8200" }
  retry_join { leader_api_addr = "http://10.0.0.2:8200" }
}
EOF
  listening "10.0.0.$1:8200"
}

unseal() { eventually vault operator unseal -address="http://10.0.0.$1:8200" >/dev/null 2>&1; }

vault_cluster() {
  local -x VAULT_ADDR=http://10.0.0.1:8200
  vault_server 1
  vault operator init -key-shares=1 -key-threshold=1 -format=json >init.json
  key=$(jq -r '.unseal_keys_hex[0]' init.json)
  VAULT_TOKEN=$(jq -r .root_token init.json) && export VAULT_TOKEN
  unseal 1
  eventually vault operator raft autopilot set-config -server-stabilization-time=1s 2>/dev/null
  for id in 2 3; do vault_server $id && unseal $id; done
  eventually has_voters 3
}

# nomad_server N: starts the server nN.
nomad_server() {
  serve "n$1" nomad agent -config server.hcl <<EOF
name = "n$1", data_dir = "$SITE/n$1/var", bind_addr = "10.0.0.$1", disable_update_check = true
advertise { http = "10.0.0.$1", rpc = "10.0.0.$1", serf = "10.0.0.$1" }
client { enabled = false }
consul { address = "unix://none", auto_advertise = false, server_auto_join = false, client_auto_join = false }
autopilot { cleanup_dead_servers = false, server_stabilization_time = "1s", last_contact_threshold = "2s" }
server {
  enabled = true, bootstrap_expect = 3, num_schedulers = 1
  server_join { retry_join = ["10.0.0.1", "10.0.0.2"], retry_interval = "1s" }
}
EOF
}

# consul_server N: starts the server cN.
consul_server() {
  serve "c$1" consul agent -config-file server.hcl <<EOF
node_name = "c$1", data_dir = "var", server = true, bootstrap_expect = 3, disable_update_check = true
bind_addr = "10.0.0.$1", client_addr = "10.0.0.$1", advertise_addr = "10.0.0.$1"
ports { serf_wan = -1, dns = -1, grpc = -1 }
retry_join = ["10.0.0.1", "10.0.0.2"], retry_interval = "1s"
performance { raft_multiplier = 1 }
autopilot { cleanup_dead_servers = false, server_stabilization_time = "1s", last_contact_threshold = "2s" }
EOF
}

# has_voters N: whether the cluster is healthy, with N voters.
has_voters() { raftctl status --json | jq -e ".data | .health == \"healthy\" and .quorum.sets[0].size == $1" >/dev/null; }

# has_quorum yes|no
has_quorum() { [ "$(raftctl status >/dev/null 2>&1 && echo yes || echo no)" = "$1" ]; }

# Whether doctor says how to write peers.json.
has_peers_file() { grep -q peers.json <<<"$(raftctl doctor 2>&1)"; }
