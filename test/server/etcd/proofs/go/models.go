package main

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// A swap reads two keys. If the first is `expected`, it sets both to `value`. Without a value it only reads.
type swap struct{ expected, value string }

type swapped struct {
	found   [2]string
	applied bool
}

// The state is the value of both keys. A call without an output has failed, and may take effect at any later time.
var pairModel = porcupine.Model{
	Init: func() any { return firstValue },
	Step: func(state, input, output any) (bool, any) {
		current, call := state.(string), input.(swap)
		applies := call.value != "" && call.expected == current
		legal := output == nil || output == swapped{[2]string{current, current}, applies}
		if applies {
			return legal, call.value
		}
		return legal, current
	},
}

// An ownership names an owner by the revision that created its key, which is its fencing token.
type ownership struct {
	token int64
	held  bool
}

// There is at most one owner, and each has a higher token than the one before.
var ownerModel = porcupine.Model{
	Init: func() any { return ownership{} },
	Step: func(state, input, _ any) (bool, any) {
		before, after := state.(ownership), input.(ownership)
		if after.held {
			return !before.held && after.token > before.token, after
		}
		return before.held && after.token == before.token, after
	},
}

const never = math.MaxInt64

var started = time.Now()

// now is in monotonic nanoseconds.
func now() int64 { return int64(time.Since(started)) }

type history struct {
	name       string
	model      porcupine.Model
	mutex      sync.Mutex
	operations []porcupine.Operation
}

func (h *history) add(input, output any, call, end int64) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.operations = append(h.operations, porcupine.Operation{Input: input, Output: output, Call: call, Return: end})
}

// dropUnseenSwaps removes the failed swaps whose value no call has read. They cannot explain any answer, and each
// doubles the search.
func (h *history) dropUnseenSwaps() {
	seen := map[string]bool{}
	for _, operation := range h.operations {
		if output, ok := operation.Output.(swapped); ok {
			seen[output.found[0]] = true
		}
	}
	h.operations = slices.DeleteFunc(h.operations, func(operation porcupine.Operation) bool {
		return operation.Output == nil && !seen[operation.Input.(swap).value]
	})
}

func (h *history) check() porcupine.CheckResult {
	return porcupine.CheckOperationsTimeout(h.model, h.operations, waitTimeout)
}

// noticesStaleAnswer tests the model: it must refuse the history if the first answer comes again halfway.
func (h *history) noticesStaleAnswer() bool {
	stale := h.operations[0]
	stale.Call = h.operations[len(h.operations)/2].Call
	stale.Return = stale.Call
	forged := history{model: h.model, operations: append(slices.Clone(h.operations), stale)}
	return forged.check() == porcupine.Illegal
}
