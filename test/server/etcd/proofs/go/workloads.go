package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const firstValue = "first"

var errNotOwner = errors.New("the store does not know the owner")

// A step is one round of a worker.
type step func() error

func putBoth(value string) []clientv3.Op {
	return []clientv3.Op{clientv3.OpPut("a", value), clientv3.OpPut("b", value)}
}

func transactions(client *clientv3.Client, h *history) step {
	seen := firstValue
	reads := []clientv3.Op{clientv3.OpGet("a"), clientv3.OpGet("b")}
	return func() error {
		ctx, cancel := context.WithTimeout(client.Ctx(), callTimeout)
		defer cancel()
		input, txn := swap{}, client.Txn(ctx).Then(reads...)
		if rand.N(3) > 0 {
			input = swap{seen, fmt.Sprint(rand.Uint64())}
			txn = client.Txn(ctx).If(clientv3.Compare(clientv3.Value("a"), "=", seen)).
				Then(append(reads, putBoth(input.value)...)...).Else(reads...)
		}
		call := now()
		response, err := txn.Commit()
		if err != nil {
			if input.value != "" {
				h.add(input, nil, call, never)
			}
			return err
		}
		output := swapped{applied: input.value != "" && response.Succeeded}
		for i := range output.found {
			for _, pair := range response.Responses[i].GetResponseRange().GetKvs() {
				output.found[i] = string(pair.Value)
			}
		}
		h.add(input, output, call, now())
		if seen = output.found[0]; output.applied {
			seen = input.value
		}
		return nil
	}
}

// An owner acquires something, calls `hold` with its token, uses it, and releases it.
type owner func(ctx context.Context, session *concurrency.Session, hold func(token int64)) error

func lock(ctx context.Context, session *concurrency.Session, hold func(int64)) error {
	mutex := concurrency.NewMutex(session, "lock")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	response, err := session.Client().Txn(ctx).If(mutex.IsOwner()).
		Then(clientv3.OpGet(mutex.Key()), clientv3.OpPut("guarded", mutex.Key())).Commit()
	if err != nil {
		return err
	}
	if !response.Succeeded {
		return errNotOwner
	}
	hold(response.Responses[0].GetResponseRange().Kvs[0].CreateRevision)
	return mutex.Unlock(ctx)
}

func elect(ctx context.Context, session *concurrency.Session, hold func(int64)) error {
	election := concurrency.NewElection(session, "election")
	if err := election.Campaign(ctx, "candidate"); err != nil {
		return err
	}
	hold(election.Rev())
	if err := election.Proclaim(ctx, election.Key()); err != nil {
		return err
	}
	response, err := election.Leader(ctx)
	if err != nil {
		return err
	}
	if string(response.Kvs[0].Value) != election.Key() {
		return errNotOwner
	}
	return election.Resign(ctx)
}

// owning runs an owner under a new lease, which outlasts the restart of a node.
func owning(client *clientv3.Client, h *history, own owner) step {
	return func() error {
		ctx, cancel := context.WithTimeout(client.Ctx(), waitTimeout)
		defer cancel()
		session, err := concurrency.NewSession(client, concurrency.WithContext(ctx))
		if err != nil {
			return err
		}
		call := now()
		err = own(ctx, session, func(token int64) {
			h.add(ownership{token, true}, nil, call, now())
			time.Sleep(20 * time.Millisecond)
			h.add(ownership{token, false}, nil, now(), now())
		})
		// After an error the key may still exist, and would block the others until the lease expires.
		for {
			closed := session.Close()
			if err == nil {
				err = closed
			}
			if closed == nil || errors.Is(closed, rpctypes.ErrLeaseNotFound) || ctx.Err() != nil {
				return err
			}
		}
	}
}
