"""The command blocks of the guide for a cluster on several machines, word for word except for the name of the image."""

from __future__ import annotations

PULL = "docker pull elastickv:latest"
PREPARE = "sudo mkdir -p /var/lib/elastickv"
VARIABLES = """
RAFT_TO_REDIS_MAP="10.0.0.11:50051=10.0.0.11:6379,10.0.0.12:50051=10.0.0.12:6379,10.0.0.13:50051=10.0.0.13:6379,10.0.0.14:50051=10.0.0.14:6379,10.0.0.15:50051=10.0.0.15:6379"

RAFT_BOOTSTRAP_MEMBERS="n1=10.0.0.11:50051,n2=10.0.0.12:50051,n3=10.0.0.13:50051,n4=10.0.0.14:50051,n5=10.0.0.15:50051"
"""
START_N1 = r"""
docker rm -f elastickv 2>/dev/null || true

docker run -d \
  --name elastickv \
  --restart unless-stopped \
  --network host \
  -v /var/lib/elastickv:/var/lib/elastickv \
  elastickv:latest /app \
  --address "10.0.0.11:50051" \
  --redisAddress "10.0.0.11:6379" \
  --dynamoAddress "10.0.0.11:8000" \
  --raftId "n1" \
  --raftDataDir "/var/lib/elastickv" \
  --raftRedisMap "${RAFT_TO_REDIS_MAP}" \
  --raftBootstrapMembers "${RAFT_BOOTSTRAP_MEMBERS}" \
  --raftBootstrap
"""
START_N2 = r"""
docker rm -f elastickv 2>/dev/null || true

docker run -d \
  --name elastickv \
  --restart unless-stopped \
  --network host \
  -v /var/lib/elastickv:/var/lib/elastickv \
  elastickv:latest /app \
  --address "10.0.0.12:50051" \
  --redisAddress "10.0.0.12:6379" \
  --dynamoAddress "10.0.0.12:8000" \
  --raftId "n2" \
  --raftDataDir "/var/lib/elastickv" \
  --raftRedisMap "${RAFT_TO_REDIS_MAP}"
"""
WAIT_FOR_ALL = """
GRPCURL_IMG="fullstorydev/grpcurl:v1.9.3"

# Wait for every node gRPC endpoint
for ip in 10.0.0.11 10.0.0.12 10.0.0.13 10.0.0.14 10.0.0.15; do
  until docker run --rm --network host "${GRPCURL_IMG}" \\
    -plaintext "${ip}:50051" list >/dev/null 2>&1; do
    sleep 1
  done
done
"""
CHECK_MEMBERS = """
docker run --rm --network host "${GRPCURL_IMG}" \\
  -plaintext -d '{}' 10.0.0.11:50051 RaftAdmin/GetConfiguration
"""
CHECK_LEADER = """
docker run --rm --network host fullstorydev/grpcurl:v1.9.3 \\
  -plaintext -d '{}' 10.0.0.11:50051 RaftAdmin/Leader
"""
WRITE = "redis-cli -h 10.0.0.11 -p 6379 SET health ok"
READ = "redis-cli -h 10.0.0.12 -p 6379 GET health"
STOP = "docker stop elastickv"
WRITE_AGAIN = "redis-cli -h 10.0.0.11 -p 6379 SET survive yes"
READ_AGAIN = "redis-cli -h 10.0.0.12 -p 6379 GET survive"
CLEAN_UP = """
docker rm -f elastickv 2>/dev/null || true
"""
REMOVE_DATA = "sudo rm -rf /var/lib/elastickv/*"


def for_four(block: str) -> str:
    """For a 4-node cluster, "remove the `n5` entry"."""
    for entry in (",10.0.0.15:50051=10.0.0.15:6379", ",n5=10.0.0.15:50051", " 10.0.0.15"):
        block = block.replace(entry, "")
    return block


def start_block(number: int) -> str:
    """n3 to n5 are started "the same way by replacing" the addresses and the ID."""
    if number == 1:
        return START_N1
    return START_N2.replace("10.0.0.12", f"10.0.0.{10 + number}").replace('"n2"', f'"n{number}"')
