// This file adds bbolt to the stores of tests/integration/goroutine_files/program.

package main

import (
	"strconv"

	bolt "go.etcd.io/bbolt"
)

func init() {
	stores["bbolt"], stores["bbolt without sync"] = bolting(false), bolting(true)
}

func bolting(noSync bool) store {
	return func() (save func(int), count int) {
		db, name := must(bolt.Open("bolt.db", 0o600, &bolt.Options{NoSync: noSync})), []byte("log")
		check(db.View(func(tx *bolt.Tx) error {
			for problem := range tx.Check() {
				return problem
			}
			if bucket := tx.Bucket(name); bucket != nil {
				count = bucket.Stats().KeyN
			}
			return nil
		}))
		return func(count int) {
			check(db.Update(func(tx *bolt.Tx) error {
				return must(tx.CreateBucketIfNotExists(name)).Put([]byte(strconv.Itoa(count)), record(count))
			}))
		}, count
	}
}
