apiVersion: v2
name: kvorum
description: A distributed, replicated key-value store for Redis and etcd clients
type: application
version: 0.7.0
appVersion: "0.7.0"
