apiVersion: v2
name: only1mcp
description: A gateway for the Model Context Protocol, as a cluster that forms and heals by itself
type: application
version: 0.37.0
appVersion: 0.37.0
# The image has no shell, so preStop is the kubelet's own sleep.
kubeVersion: '>=1.30.0-0'
keywords: [mcp, gateway, audit]
