// Tests the npm package etcd3, an etcd client for Node, against a Synod node that this file starts.
// SYNOD_COMMAND is the path of the synod binary.
//
//	SYNOD_COMMAND=bin/synod node --test .ci/etcd3/*.test.mjs
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Etcd3, EtcdLockFailedError } from 'etcd3';

const dir = mkdtempSync(join(tmpdir(), 'etcd3-'));
let server;
let client;

async function freePort() {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address();
  listener.close();
  await once(listener, 'close');
  return port;
}

before(async () => {
  const at = [];
  for (let i = 0; i < 3; i++) at.push(`127.0.0.1:${await freePort()}`);
  const [clients, peers, page] = at;
  const flags = ['--client-listen', clients, '--peer-listen', peers, '--http-listen', page];
  // Remove SYNOD_COMMAND from the environment, because synod reads SYNOD_* variables as flags.
  const { SYNOD_COMMAND: program, ...env } = process.env;
  server = spawn(program, ['serve', '--data-dir', join(dir, 'data'), ...flags], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  client = new Etcd3({ hosts: `http://${clients}` });
  for (const end = Date.now() + 30_000; ; ) {
    try {
      await client.put('ready').value('');
      return;
    } catch (error) {
      if (Date.now() > end) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
});

after(async () => {
  client.close();
  server.kill('SIGTERM');
  await once(server, 'exit');
  rmSync(dir, { recursive: true });
});

test('puts, range reads and transactions work', async () => {
  await client.put('kv/a').value('1');
  assert.deepEqual(await client.getAll().prefix('kv/').strings(), { 'kv/a': '1' });
  const swap = (from, to) =>
    client.if('kv/a', 'Value', '==', from).then(client.put('kv/a').value(to)).commit();
  assert.equal((await swap('1', '2')).succeeded, true);
  assert.equal((await swap('1', '3')).succeeded, false);
  const appended = client.stm().transact(async (tx) => {
    await tx.put('kv/a').value(`${await tx.get('kv/a').string()}!`);
  });
  await appended;
  assert.equal(await client.get('kv/a').string(), '2!');
});

test('a watch delivers events from the current or an earlier revision', async () => {
  const heard = [];
  const listen = (watcher, name) =>
    watcher
      .on('put', (kv) => heard.push(`${name} put ${kv.key}=${kv.value}`))
      .on('delete', (kv) => heard.push(`${name} delete ${kv.key}`));
  const now = await client.watch().prefix('watch/').create();
  listen(now, 'now');
  const { header } = await client.put('watch/a').value('1');
  await client.put('watch/b').value('2');
  await client.delete().key('watch/a');
  const past = await client.watch().prefix('watch/').startRevision(header.revision).create();
  listen(past, 'past');
  while (heard.length < 6) await new Promise((resolve) => setTimeout(resolve, 5));
  for (const name of ['now', 'past']) {
    assert.deepEqual(
      heard.filter((line) => line.startsWith(name)),
      [`${name} put watch/a=1`, `${name} put watch/b=2`, `${name} delete watch/a`],
    );
  }
  await now.cancel();
  await past.cancel();
});

test('revoking a lease deletes its keys', async () => {
  const lease = client.lease(10);
  await lease.put('lease/a').value('1');
  await lease.keepaliveOnce();
  assert.equal(await client.get('lease/a').string(), '1');
  await lease.revoke();
  assert.equal(await client.get('lease/a').string(), null);
});

test('a lock cannot be acquired again until it is released', async () => {
  const lock = await client.lock('lock/a').ttl(10).acquire();
  await assert.rejects(client.lock('lock/a').ttl(10).acquire(), EtcdLockFailedError);
  await lock.release();
  await (await client.lock('lock/a').ttl(10).acquire()).release();
});

test('the next candidate wins an election when the leader resigns', async () => {
  const election = client.election('chair', 10);
  const first = election.campaign('ann');
  await first.wait();
  const second = election.campaign('bob');
  assert.equal(await election.leader(), 'ann');
  await first.resign();
  await second.wait();
  assert.equal(await election.leader(), 'bob');
  await second.resign();
});
