require "redis"

$stdout.sync = true
redis, other = Array.new(2) { Redis.new(host: ENV["HOST"], port: ENV["PORT"].to_i, timeout: 60) }

puts "scan #{redis.scan_each(match: "key:*").uniq.size}"
puts "hscan #{redis.hscan_each("hash").to_h.size}"
puts "sscan #{redis.sscan_each("set").uniq.size}"
puts "zscan #{redis.zscan_each("zset").to_h.size}"

puts "pipeline #{redis.pipelined { |pipeline| 100.times { pipeline.incr("counter") } }.sum}"

redis.watch("counter")
replies = redis.multi do |transaction|
  transaction.incr("counter")
  transaction.get("counter")
end
puts "transaction #{replies.join(" ")}"
redis.watch("counter")
other.incr("counter")
puts "conflict #{redis.multi { |transaction| transaction.incr("counter") } ? "executed" : "aborted"}"

puts "eval #{redis.eval(ENV["SCRIPT"])}"
puts "evalsha #{other.evalsha(redis.script(:load, "return redis.call('INCR', KEYS[1])"), keys: ["counter"])}"

puts "blpop #{redis.blpop("jobs", timeout: 0)[1]}"
puts "timeout #{redis.blpop("jobs", timeout: 1) ? "element" : "nothing"}"

puts "publish #{redis.publish("answers", "hello")}"
redis.subscribe("news") do |on|
  on.message do |_channel, message|
    puts "message #{message}"
    redis.unsubscribe
  end
end
