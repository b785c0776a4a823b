---
# No option has no_log: it hides nothing here, and with it, ansible-core 2.17 refuses values from `!vault`.
argument_specs:
  main:
    short_description: Settings that several roles share
    description: All other roles depend on this one. It only checks the settings.
    options:
      elastickv_cluster_name:
        type: raw
        default: ""
        description: >-
          Name of the cluster, for several clusters on the same machines (docs/several-clusters.md). With V(shop), the container is
          C(elastickv-shop), and the paths, units, firewall table and endpoint have this name, too. It cannot be changed later.
      elastickv_id:
        type: str
        description: ID of the node. The data can only be used with this ID. The default is the host's name in the inventory.
      elastickv_address:
        type: str
        description: Private address at which other nodes and clients reach the node. The default is C(ansible_host).
      elastickv_raft_port:
        type: int
        default: 50051
        description: gRPC port, which is also the Raft port (C(--address)).
      elastickv_redis_port:
        type: int
        default: 6379
        description: Redis port (C(--redisAddress)).
      elastickv_dynamo_port:
        type: int
        default: 8000
        description: DynamoDB port (C(--dynamoAddress)).
      elastickv_metrics_address:
        type: str
        default: ""
        description: >-
          Address for metrics and health checks (C(--metricsAddress)). Empty means port 9090 on loopback. Other addresses
          require O(elastickv_metrics_token).
      elastickv_metrics_token:
        type: str
        default: ""
        description: Bearer token for the metrics; store it in a vault. The node reads it from a file.
      elastickv_machine:
        type: str
        description: Name of the machine, when several nodes run on the same one. The default is the host's name.
      elastickv_zone:
        type: str
        default: ""
        description: Zone of the host, such as a rack or a data centre (C(--zone), docs/zones.md). Set it for all hosts or for none.
      elastickv_leader_zones:
        type: list
        elements: str
        default: []
        description: The zones in which the leader should be, in the order of preference (C(--leaderZones)).
      elastickv_learner:
        type: bool
        default: false
        description: >-
          Whether the node has all data and serves clients, but does not vote. After a change, playbooks/scale.yml promotes or
          demotes it.
      elastickv_container_name:
        type: str
        description: Name of the container. The default is C(elastickv), or C(elastickv-NAME) in a cluster with a name.
      elastickv_data_path:
        type: path
        description: >-
          Data directory on the host. The default is C(/var/lib/elastickv), or C(/var/lib/elastickv-NAME) in a cluster with a name. In
          the container it is always /var/lib/elastickv.
      elastickv_config_path:
        type: path
        description: >-
          Directory for the node's secrets and the marker, a file with the cluster's ID. The default is C(/etc/elastickv), or
          C(/etc/elastickv-NAME) in a cluster with a name.
      elastickv_scratch_path:
        type: path
        description: >-
          Directory in which the verification of backups, an undo and a restore keep their temporary copies of the data. The default is
          C(/var/tmp). With encryption, the default is the parent of the data directory, and the copies are in the encrypted subdirectory
          C(CONTAINER.scratch).
      elastickv_encryption_key:
        type: str
        default: ""
        description: >-
          Encrypts the data, the temporary copies, the secrets and a local archive with fscrypt (docs/encryption.md). One line of at least
          20 characters, from the vault. The machines do not store it, so playbooks/start.yml must unlock a node after a reboot.
      elastickv_encryption_key_command:
        type: str
        default: ""
        description: >-
          Shell command that prints the encryption key on the machine, which then unlocks its node at boot. It also turns on the encryption
          without O(elastickv_encryption_key). The command is stored unencrypted, so it must not contain a secret.
      elastickv_encryption_previous_key:
        type: str
        default: ""
        description: The encryption key that playbooks/rotate.yml replaces.
      elastickv_image:
        type: str
        default: localhost/elastickv:0.8.0
        description: Image of the node. The default is the one in the archive of this release. In a registry, use a version or a digest.
      elastickv_redis_password:
        type: str
        default: ""
        description: >-
          Password of the default Redis user on all nodes; store it in a vault. The node reads it from a file. An empty
          value does not remove an existing password. C(playbooks/rotate.yml) changes it without an outage.
      elastickv_redis_previous_passwords:
        type: list
        elements: str
        default: []
        description: Other passwords of this user that remain valid, until all clients use the current one.
      elastickv_dynamo_credentials:
        type: dict
        default: {}
        description: >-
          Secret access keys for the DynamoDB API by access key ID; store them in a vault. The node reads them from a file.
          Requests must be signed with one of them. When this is empty, no signature is required. C(playbooks/rotate.yml)
          changes them without an outage.
      elastickv_grpc_tokens:
        type: dict
        default: {}
        description: >-
          Tokens of gRPC clients, each with its role, which is V(read), V(write) or V(admin); store them in a vault. When this is
          empty, everybody may use C(RawKV).
      elastickv_protected_mode:
        type: bool
        default: true
        description: >-
          Whether an API without credentials refuses clients at public addresses, on the nodes and at the endpoint. With
          V(false), everybody who reaches its port can read and write its data.
      elastickv_json_and_search:
        type: bool
        description: >-
          Whether the whole cluster has the commands of JSON and search (docs/json.md). No node is restarted for this. Without a
          value, the cluster keeps its setting, which is on in a new cluster and off in one that a release before 0.4.0 has created.
      elastickv_tls:
        type: bool
        default: false
        description: Whether all ports use TLS (docs/tls.md). The certificates are issued on the controller.
      elastickv_tls_required:
        type: bool
        default: true
        description: >-
          Whether clients that do not use TLS are refused. On a running cluster, first set this to V(false), until all
          clients use TLS.
      elastickv_tls_authority:
        type: path
        description: >-
          Directory on the controller with the certificate of the CA (C(ca.crt)) and its key (C(ca.key)). A CA is created if
          there is none. The default is C(authority) beside the inventory, or C(authority-NAME) for a cluster with a name.
          Protect the key like a password.
      elastickv_user_id:
        type: int
        default: 10001
        description: ID of the user and the group that run the process in the container and own the data.
      elastickv_node_log_driver:
        type: str
        default: local
        description: Docker's log driver for the containers of the node and the archive, for example V(journald) or V(json-file) for log shippers.
      elastickv_node_log_options:
        type: dict
        default: {max-size: 10m, max-file: "5"}
        description: Options of the log driver. The default keeps five files of 10 MB; V(journald) needs V({}).
      elastickv_gate_seconds:
        type: int
        description: >-
          The longest wait for a healthy cluster. If it is not set, a playbook waits for as long as a node catches up, and fails
          after 90 seconds without progress.
      elastickv_gate_stable_seconds:
        type: int
        default: 2
        description: How long the leader and the term must not change in a healthy cluster.
      elastickv_raft_redis_map:
        type: str
        default: ""
        description: >-
          Value of C(--raftRedisMap). Usually empty, because members announce their addresses to each other. V(auto) creates
          the map from the inventory, but then every container is replaced when a member is added or removed.
      elastickv_raft_dynamo_map:
        type: str
        default: ""
        description: The same for C(--raftDynamoMap).
      elastickv_extra_flags:
        type: dict
        default: {}
        description: "Additional flags, without dashes, such as C({logLevel: debug}); see docs/flags.md."
      elastickv_drain_seconds:
        type: int
        default: 0
        description: >-
          How long a stopping node still accepts requests while its health checks fail (C(--drainTime)). Set it when clients
          connect through a load balancer, to the time that this needs to notice.
      elastickv_replace:
        type: raw
        default: []
        description: >-
          Hosts whose nodes have lost their data and must be replaced, for playbooks/scale.yml; as a list, or as text with
          commas.
      elastickv_remove:
        type: raw
        default: []
        description: IDs of the members that playbooks/scale.yml removes from the cluster; as a list, or as text with commas.
      elastickv_remove_protection:
        type: raw
        default: []
        description: >-
          What this run may take away from the cluster: V(redis_password), V(dynamo_credentials), V(grpc_tokens), V(metrics_token), V(tls),
          V(required_tls), V(client_certificates), V(firewall), V(encryption); as a list, or as text with commas. Give it with C(-e), for
          one run (docs/credentials.md).
      elastickv_rejoin_host:
        type: str
        default: ""
        description: Host whose node playbooks/rejoin.yml replaces, because it has lost its data.
      elastickv_unlock:
        type: bool
        default: false
        description: Take the lock from a playbook on another controller that has failed or was interrupted. Only give it with C(-e), for one run.
      elastickv_proof:
        type: bool
        default: false
        description: >-
          Whether playbooks measure what clients notice (docs/proof.md). It must be set on the command line:
          C(-e elastickv_proof=true).
      _elastickv_gathered:
        type: bool
        description: Whether this play has run C(gather) or C(observe). Otherwise each role does this itself.
      _elastickv_processes:
        type: bool
        description: Whether the nodes are processes on the controller instead of containers.
      _elastickv_restic_file:
        type: path
        description: File with the settings of restic.
  secrets:
    short_description: Check the secrets of the inventory
    description: For the playbooks that use a secret and do not run the role elastickv_preflight.
    options: {}
  protections:
    short_description: Fail if the inventory lacks a protection that the cluster has
    description: It needs the results of C(gather).
    options:
      _elastickv_guarded: {type: str, description: "What to check: C(all), C(node) for all but the firewall, C(firewall) or C(tls)."}
  variables:
    short_description: Check the names and values of the variables
    description: For the playbooks that have variables of their own and do not run the role elastickv_preflight.
    options: {}
  gather:
    short_description: Gather the facts of the host
    description: "Sets C(_elastickv_host) to the result of the module elastickv_host. A role that changes these facts gathers them again."
    options:
      _elastickv_exclusive: {type: bool, description: "Also take the lock of the node, which playbooks/proof_finish.yml releases."}
      _elastickv_probe: {type: bool, description: "Also try the ports, the other nodes and the disk."}
      _elastickv_optional: {type: bool, description: A host that cannot be reached is no failure.}
  observe:
    short_description: Determine the state of all nodes and decide which to start
    description: >-
      Does C(gather) and C(status), and sets C(_elastickv_decision) to FRESH, RUNNING, STOPPED, PARTIAL, INTERRUPTED, CONFLICT or UNKNOWN.
    options:
      _elastickv_scale: {type: bool, description: Whether nodes may be added.}
      _elastickv_restore_step: {type: str, description: "In a restore, C(begin) until the new cluster has its first node, and then C(join)."}
      _elastickv_replace: {type: raw, description: The hosts whose nodes are still to be replaced.}
  status:
    short_description: Get the status of the cluster
    description: >-
      Sets C(_elastickv_status) to the result of the module elastickv_info, and C(_elastickv_asked) to the host that has answered and
      to the command that runs elastickv there.
    options:
      _elastickv_seen: {type: dict, description: "Current facts by host, with which hosts without a running node are not asked."}
      _elastickv_avoid: {type: list, description: IDs of nodes that are only asked if no other one runs.}
      _elastickv_gone: {type: list, description: "IDs of nodes that are in the inventory, but were just removed."}
      _elastickv_learners: {type: list, description: "IDs of the nodes that must be learners, instead of those of the inventory."}
      _elastickv_table: {type: bool, description: Also get the status as text.}
  find:
    short_description: Find a host whose node runs; the same as status
    options: {}
  format:
    short_description: Fail if the cluster runs with a format that is too old for this release
    description: It needs the results of C(status).
    options: {}
  gate:
    short_description: Wait until the cluster is healthy, otherwise fail
    description: It has the inputs and the results of C(status), too.
    options:
      _elastickv_absent: {type: list, description: "IDs of nodes that need not be healthy, besides those that --limit excludes."}
      _elastickv_wait_seconds: {type: float, description: Replaces O(elastickv_gate_seconds).}
      _elastickv_patient: {type: bool, description: Whether the wait begins again whenever a node that catches up makes progress.}
      _elastickv_stable_seconds: {type: float, description: Replaces O(elastickv_gate_stable_seconds).}
  keep_quorum:
    short_description: Fail if the hosts of this play cannot be stopped without the loss of the quorum
    description: It has the inputs and the results of C(status).
    options: {}
  packages:
    short_description: Install packages
    options:
      _elastickv_packages: {type: list, required: true, description: Their names.}
  refuse:
    short_description: Show a list of problems once, and fail
    options:
      _elastickv_problems: {type: list, required: true, description: One line for each problem.}
      _elastickv_outcome: {type: str, required: true, description: The message of the failure.}
