package remote

import (
	"slices"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

// This file interprets the answers of nodes.

// SameCluster reports whether the node that gave answer b is known to be in the cluster of a.
func SameCluster(a, b *adminapi.MemberAnswer) bool {
	if a.Self.Cluster != "" && b.Self.Cluster != "" {
		return a.Self.Cluster == b.Self.Cluster
	}
	// A node that is still joining does not know the cluster's ID, but may be listed as a learner.
	return slices.ContainsFunc(a.Members, func(m adminapi.MemberLine) bool {
		return m.Disk == DiskOf(b)
	})
}

// DifferentClusters is not the opposite of SameCluster, because a node may be in no cluster yet.
func DifferentClusters(a, b *adminapi.MemberAnswer) bool {
	if a.Era != 0 && b.Era != 0 {
		return !SameCluster(a, b)
	}
	return a.Self.ClusterName != b.Self.ClusterName
}

// DiskOf returns the disk of the node that gave an answer, or "" if that is unknown.
func DiskOf(a *adminapi.MemberAnswer) string { return OwnLine(a).Disk }

// OwnLine returns the line in which a node describes itself, or the zero value.
func OwnLine(a *adminapi.MemberAnswer) adminapi.MemberLine {
	for _, m := range a.Members {
		if m.Node == a.Self.Node && m.Up {
			return m
		}
	}
	return adminapi.MemberLine{}
}
