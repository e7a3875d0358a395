// The client of mykv for Whitewater, which starts one for each of its clients.
//
// Each line of standard input is a request in JSON, and each line of standard output the answer. To test another server,
// change ask and perform. Make one attempt for each request, and never repeat it: Whitewater must know what happened.
//
// usage: client HOST PORT
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"
)

// These errors say that a request was not executed.
const notSupported, unavailable, mismatch = 10, 11, 22

// This error says that the outcome is unknown.
const unknown = 13

type object = map[string]any

type request struct {
	Type, Key       string
	MsgID           int64 `json:"msg_id"`
	Value, From, To json.RawMessage
}

func failure(code int, text any) object {
	return object{"type": "error", "code": code, "text": fmt.Sprint(text)}
}

type client struct {
	address    string
	connection net.Conn
	answers    *bufio.Reader
}

// ask sends a line to the server, and returns the answer or a failure.
func (c *client) ask(line string) (string, object) {
	if c.connection == nil {
		connection, err := net.Dial("tcp", c.address)
		if err != nil {
			return "", failure(unavailable, err)
		}
		c.connection, c.answers = connection, bufio.NewReader(connection)
	}
	var answer string
	_, err := fmt.Fprintln(c.connection, line)
	if err == nil {
		answer, err = c.answers.ReadString('\n')
	}
	if err != nil {
		c.connection.Close()
		c.connection = nil
		return "", failure(unknown, err)
	}
	return strings.TrimSpace(answer), nil
}

// perform performs a request, and returns the body of the answer.
func (c *client) perform(r request) object {
	done := object{"type": r.Type + "_ok"}
	var line string
	switch r.Type {
	case "init":
		return done
	case "read":
		line = "get " + r.Key
	case "write":
		line = fmt.Sprintf("set %s %s", r.Key, r.Value)
	case "cas":
		line = fmt.Sprintf("cas %s %s %s", r.Key, r.From, r.To)
	default:
		return failure(notSupported, r.Type)
	}
	answer, failed := c.ask(line)
	switch {
	case failed != nil:
		return failed
	case r.Type == "cas" && answer == "mismatch":
		return failure(mismatch, "the key has another value")
	case r.Type == "read" && answer == "nil":
		done["value"] = nil
	case r.Type == "read":
		done["value"] = strings.Trim(answer, `"`) // Whitewater accepts a number as a string, too.
	}
	return done
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: client HOST PORT")
	}
	c := client{address: net.JoinHostPort(os.Args[1], os.Args[2])}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var message struct {
			Src, Dest string
			Body      request
		}
		if err := input.Decode(&message); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		body := c.perform(message.Body)
		body["in_reply_to"] = message.Body.MsgID
		body["node"] = message.Dest // The node that answered. This client always asks the same one.
		if err := output.Encode(object{"src": message.Dest, "dest": message.Src, "body": body}); err != nil {
			log.Fatal(err)
		}
	}
}
