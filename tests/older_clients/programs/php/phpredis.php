<?php
function connect(): Redis {
    $redis = new Redis();
    $redis->connect(getenv('HOST'), (int) getenv('PORT'));
    $redis->setOption(Redis::OPT_SCAN, Redis::SCAN_RETRY);
    return $redis;
}

function count_all(callable $next_page): int {
    $cursor = null;
    $seen = [];
    while (($page = $next_page($cursor)) !== false) {
        $seen += array_is_list($page) ? array_flip($page) : $page;
    }
    return count($seen);
}

$redis = connect();
$other = connect();

echo 'scan ', count_all(fn (&$cursor) => $redis->scan($cursor, 'key:*')), "\n";
echo 'hscan ', count_all(fn (&$cursor) => $redis->hScan('hash', $cursor)), "\n";
echo 'sscan ', count_all(fn (&$cursor) => $redis->sScan('set', $cursor)), "\n";
echo 'zscan ', count_all(fn (&$cursor) => $redis->zScan('zset', $cursor)), "\n";

$pipeline = $redis->pipeline();
for ($i = 0; $i < 100; $i++) {
    $pipeline->incr('counter');
}
echo 'pipeline ', array_sum($pipeline->exec()), "\n";

$redis->watch('counter');
echo 'transaction ', implode(' ', $redis->multi()->incr('counter')->get('counter')->exec()), "\n";
$redis->watch('counter');
$other->incr('counter');
echo 'conflict ', $redis->multi()->incr('counter')->exec() === false ? 'aborted' : 'executed', "\n";

echo 'eval ', $redis->eval(getenv('SCRIPT')), "\n";
echo 'evalsha ', $other->evalSha($redis->script('load', "return redis.call('INCR', KEYS[1])"), ['counter'], 1), "\n";

echo 'blpop ', $redis->blPop(['jobs'], 0)[1], "\n";
echo 'timeout ', $redis->blPop(['jobs'], 1) ? 'element' : 'nothing', "\n";

echo 'publish ', $redis->publish('answers', 'hello'), "\n";
// In this version, subscribe() only ends when the connection is lost.
try {
    $redis->subscribe(['news'], function ($redis, $channel, $message) {
        echo "message $message\n";
        $redis->close();
    });
} catch (RedisException) {
}
