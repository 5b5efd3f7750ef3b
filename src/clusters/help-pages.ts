/** The pages of `raftctl help PRODUCT`: the commands that work there. */

const look = `Look      status   top   doctor   what-if   wait   cluster health   certs check
Past      history --logs FILE…   watch
Members   member list | add | replace | remove | change | export | diff | apply
Restart   cluster restart   node ok-to-stop`;

const backups = 'Backup    snapshot save | verify | inspect';

const ofAgents = (title: string, prefix: string, address: string) => `${title}

  export ${address}    # and ${prefix}_TOKEN
  raftctl status

${look}
Leader    leader show | transfer
${backups}

Name every server with -e, or in a context, to see each one's own state.
If the quorum is lost, this prints the steps: raftctl doctor
The variables: raftctl help products`;

const ofVault = (title: string, prefix: string, more = '') => `${title} with integrated storage

  export ${prefix}_ADDR=https://10.0.0.1:8200    # and ${prefix}_TOKEN
  raftctl status

${look}
Leader    leader show | step-down
${backups}${more}

Sealed servers appear only if you list them with -e, or in a context.
If the quorum is lost, this prints the steps: raftctl doctor
The variables: raftctl help products`;

const etcd = `etcd 3.4 and later, with the variables of etcdctl

  export ETCDCTL_ENDPOINTS=https://10.0.0.1:2379    # and _CACERT, _CERT, _KEY
  raftctl status

${look}
Leader    leader show | transfer
Space     kv usage   cluster maintain (compacts, defragments, clears NOSPACE)
Backup    snapshot save | verify | inspect | diff | decode   cluster verify
Disaster  recover plan   snapshot restore plan
Keys      kv get | list | put | delete | cas | txn | watch

Leases, users and roles remain the job of etcdctl.
Under Kubernetes: raftctl help kubernetes
The variables: raftctl help products`;

const kubernetes = `The etcd of kubeadm, k3s or RKE2. As root on a control-plane host, commands
find it without flags. To change something, save it as a context first:

  raftctl context add prod --from /etc/kubernetes/manifests/etcd.yaml
  raftctl context use prod

For k3s and RKE2, the file is /var/lib/rancher/NAME/server/db/etcd/config.

Is it healthy?         raftctl doctor
What fills it?         raftctl kv usage
Defragment it:         raftctl cluster maintain
Back it up:            raftctl snapshot save --dir backups --keep 7
Get objects back:      raftctl kv list --manifest --snapshot FILE
Restore all of it:     raftctl snapshot restore plan FILE
Expiring certificates: raftctl certs check

Change objects with kubectl, never with kv put or kv delete.
All commands for etcd: raftctl help etcd`;

export const productPages = {
  etcd: { summary: 'the commands that work on etcd', page: etcd },
  kubernetes: { summary: "the commands for a control plane's etcd", page: kubernetes },
  vault: { summary: 'the commands that work on Vault', page: ofVault('Vault', 'VAULT') },
  openbao: {
    summary: 'the commands that work on OpenBao',
    page: ofVault('OpenBao', 'BAO', '\nRoles     member promote | demote'),
  },
  nomad: {
    summary: 'the commands that work on Nomad',
    page: ofAgents('The servers of one Nomad region', 'NOMAD', 'NOMAD_ADDR=http://10.0.0.1:4646'),
  },
  consul: {
    summary: 'the commands that work on Consul',
    page: ofAgents('The servers of one Consul datacenter', 'CONSUL_HTTP', 'CONSUL_HTTP_ADDR=10.0.0.1:8500'),
  },
};
