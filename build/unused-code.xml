<!-- Methods of libraries that the compiler finds reachable, but that the program never calls. Each becomes a throw.
     The build fails if a library no longer has one of them. -->
<linker>
  <assembly fullname="K4os.Compression.LZ4">
    <!-- The high compression levels. Lz4Block uses the fast one. -->
    <type fullname="K4os.Compression.LZ4.Engine.LLxx">
      <method signature="System.Int32 LZ4_compress_HC(System.Byte*,System.Byte*,System.Int32,System.Int32,System.Int32)" body="remove" />
    </type>
  </assembly>
</linker>
