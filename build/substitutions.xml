<linker>
  <!-- The program compresses only at LZ4's default level. The code for the high levels would take 60 kB. -->
  <assembly fullname="K4os.Compression.LZ4">
    <type fullname="K4os.Compression.LZ4.Engine.LLxx">
      <method signature="System.Int32 LZ4_compress_HC(System.Byte*,System.Byte*,System.Int32,System.Int32,System.Int32)"
              body="remove" />
    </type>
  </assembly>
  <!-- Sockets and name lookups would start an activity for a listener, and the program has none. -->
  <assembly fullname="System.Diagnostics.DiagnosticSource">
    <type fullname="System.Diagnostics.Activity">
      <method name="Create" body="remove" />
    </type>
  </assembly>
</linker>
