<?php
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

use Predis\Collection\Iterator;

function connect(): Predis\Client {
    return new Predis\Client(['host' => getenv('HOST'), 'port' => getenv('PORT')]);
}

$redis = connect();
$other = connect();

echo 'scan ', count(array_unique(iterator_to_array(new Iterator\Keyspace($redis, 'key:*')))), "\n";
echo 'hscan ', count(iterator_to_array(new Iterator\HashKey($redis, 'hash'))), "\n";
echo 'sscan ', count(array_unique(iterator_to_array(new Iterator\SetKey($redis, 'set')))), "\n";
echo 'zscan ', count(iterator_to_array(new Iterator\SortedSetKey($redis, 'zset'))), "\n";

echo 'pipeline ', array_sum($redis->pipeline(function ($pipeline) {
    for ($i = 0; $i < 100; $i++) {
        $pipeline->incr('counter');
    }
})), "\n";

$watching = ['watch' => 'counter'];
echo 'transaction ', implode(' ', $redis->transaction($watching)->incr('counter')->get('counter')->execute()), "\n";
try {
    $transaction = $redis->transaction($watching)->incr('counter');
    $other->incr('counter');
    $transaction->execute();
    echo "conflict executed\n";
} catch (Predis\Transaction\AbortedMultiExecException) {
    echo "conflict aborted\n";
}

echo 'eval ', $redis->eval(getenv('SCRIPT'), 0), "\n";
echo 'evalsha ', $other->evalsha($redis->script('load', "return redis.call('INCR', KEYS[1])"), 1, 'counter'), "\n";

echo 'blpop ', $redis->blpop(['jobs'], 0)[1], "\n";
echo 'timeout ', $redis->blpop(['jobs'], 1) ? 'element' : 'nothing', "\n";

echo 'publish ', $redis->publish('answers', 'hello'), "\n";
$subscription = $redis->pubSubLoop(['subscribe' => 'news']);
foreach ($subscription as $message) {
    if ($message->kind === 'message') {
        echo "message $message->payload\n";
        $subscription->unsubscribe();
    }
}
