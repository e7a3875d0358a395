package shop

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func connect() error {
	_, err := net.Dial("tcp", "127.0.0.1:7000")
	return err
}

func Test_down_plain(t *testing.T)   { t.Fatal(connect()) }
func Test_down_testify(t *testing.T) { require.NoError(t, connect(), "the order") }
func Test_down_lines(t *testing.T)   { t.Fatalf("no order:\n%v", connect()) }

func Test_down_printing(t *testing.T) {
	fmt.Println("connecting")
	t.Fatal(connect())
}

func Test_down_parent(t *testing.T) {
	t.Run("fine", func(t *testing.T) { t.Log("nothing to do") })
	for _, name := range []string{"a", "b"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Fatal(connect())
		})
	}
}

func Test_wrong_refused(t *testing.T)         { t.Error("got 3, want 4") }
func Test_wrong_silent_refused(t *testing.T)  { t.Fail() }
func Test_wrong_testify_refused(t *testing.T) { assert.Equal(t, "refused", "paid", "not refused") }

func Test_wrong_then_error(t *testing.T) {
	assert.Equal(t, 4, 3)
	t.Fatal(connect())
}

func Test_wrong_after_log(t *testing.T) {
	t.Log(connect())
	t.Error("got 3, want 4")
}

func Test_wrong_parent(t *testing.T) {
	t.Run("down", func(t *testing.T) { t.Fatal(connect()) })
	t.Error("got 3, want 4")
}

func Test_wrong_panic(t *testing.T) {
	t.Error(connect())
	panic("no order")
}
